// Pages describe what they show with h(); render() changes only what differs in the document, so
// that focus, selection and scroll survive an update. A string only ever becomes a text node.

const SVG_TAGS = /^(svg|path|rect)$/;
const STATE = /^(value|checked)$/;
const NO_ATTRIBUTES = {};
const partsOfSelectors = {};

// h("td.number", {title}, children…). The attributes are optional; `key` tells siblings apart, and
// `ondrawn` is called with the node after each render() that has it.
export function h(selector, ...children) {
  const [tag, classes] = (partsOfSelectors[selector] ??= partsOfSelector(selector));
  const first = children[0];
  const given = first?.constructor === Object && !first.tag ? children.shift() : NO_ATTRIBUTES;
  const attributes = classes
    ? { ...given, class: given.class ? `${classes} ${given.class}` : classes }
    : given;
  return { tag, attributes, children };
}

function partsOfSelector(selector) {
  const [tag, ...classes] = selector.split(".");
  return [tag || "div", classes.join(" ")];
}

// As flat() and filter(), which took a large part of the time of a render.
function flattened(children, list = []) {
  if (Array.isArray(children)) for (const child of children) flattened(child, list);
  else if (children || children === 0) list.push(children);
  return list;
}

export function render(parent, children) {
  const wanted = flattened(children);
  // Mostly the nodes are there in their order, or there are none yet: neither needs a search.
  let next = parent.firstChild;
  let done = 0;
  for (; done < wanted.length && next && fitsNode(wanted[done], next); next = next.nextSibling)
    update(next, wanted[done++]);
  if (next) rearrange(parent, next, wanted.slice(done));
  else while (done < wanted.length) parent.appendChild(update(null, wanted[done++]));
}

const identityOf = ({ tag = "", attributes }) =>
  attributes?.key == null ? tag : `${tag} ${attributes.key}`;
const fitsNode = (child, node) =>
  child instanceof Node ? child === node : node.identity === identityOf(child);

// Makes the nodes from `first` on into `wanted`. Those of one identity are used in their order.
function rearrange(parent, first, wanted) {
  const before = first.previousSibling;
  const old = new Map();
  for (let node = first; node; node = node.nextSibling) {
    if (!old.has(node.identity)) old.set(node.identity, []);
    old.get(node.identity).push(node);
  }
  const nodes = wanted.map((child) =>
    child instanceof Node ? child : update(old.get(identityOf(child))?.shift(), child),
  );
  const kept = new Set(nodes);
  for (const node of [...old.values()].flat()) if (!kept.has(node)) node.remove();
  let next = before ? before.nextSibling : parent.firstChild;
  for (const node of nodes) {
    // A node that is moved loses focus and selection: the others move around it.
    if (node === next || (node.parentNode && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

const isInUse = (node) =>
  node.contains(document.activeElement) || node.contains(getSelection().anchorNode);

function create({ tag }) {
  if (!tag) return new Text();
  return SVG_TAGS.test(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
}

// Returns the node, which it makes if none is given.
function update(given, child) {
  if (child instanceof Node) return child; // It draws itself.
  const node = given ?? create(child);
  node.identity ??= identityOf(child);
  if (!child.tag) {
    if (node.data !== `${child}`) node.data = child;
    return node;
  }
  render(node, child.children);
  const [before, { attributes }] = [node.described ?? NO_ATTRIBUTES, child];
  node.described = attributes;
  for (const name in before) if (!(name in attributes)) assignAttribute(node, name, undefined);
  for (const name in attributes)
    if (attributes[name] !== before[name]) assignAttribute(node, name, attributes[name]);
  if (attributes.ondrawn) queueMicrotask(() => attributes.ondrawn(node));
  return node;
}

function assignAttribute(node, name, value) {
  if (name === "key") return;
  // The content security policy forbids a style as an attribute, and allows it as a property.
  if (name.startsWith("on") || name === "style") node[name] = value;
  else if (STATE.test(name)) {
    if (node[name] !== value) node[name] = value ?? "";
  } else if (value == null || value === false) node.removeAttribute(name);
  else node.setAttribute(name, value);
}
