// Pages describe what they show with h(); render() changes only what differs in the document, so
// that focus, selection and scroll survive an update. A string only ever becomes a text node.

const SVG_TAGS = /^(svg|path|rect)$/;
const STATE = /^(value|checked)$/;

// h("td.number", {title}, children…). The attributes are optional; `key` tells siblings apart.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const first = children[0];
  const given = first?.constructor === Object && !first.tag ? children.shift() : {};
  const attributes = {
    ...given,
    class: [...classes, given.class].filter(Boolean).join(" ") || null,
  };
  return { tag: tag || "div", attributes, children };
}

export function render(parent, children) {
  const old = new Map([...parent.childNodes].map((node) => [node.identity, node]));
  const counts = {};
  const wanted = [children].flat(Infinity).filter((child) => child || child === 0);
  const nodes = wanted.map((child) => {
    if (child instanceof Node) return child; // It draws itself.
    const kind = [child.tag, child.attributes?.key].join();
    const identity = `${kind} ${(counts[kind] = (counts[kind] ?? 0) + 1)}`;
    const node = old.get(identity) ?? Object.assign(create(child), { identity });
    update(node, child);
    return node;
  });
  const kept = new Set(nodes);
  for (const node of [...parent.childNodes]) if (!kept.has(node)) node.remove();
  let next = parent.firstChild;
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

function update(node, child) {
  if (!child.tag) {
    if (node.data !== `${child}`) node.data = child;
    return;
  }
  render(node, child.children);
  const before = node.described ?? {};
  node.described = child.attributes;
  for (const name in { ...before, ...child.attributes }) {
    const value = child.attributes[name];
    if (value === before[name] || name === "key") continue;
    if (name.startsWith("on")) node[name] = value;
    else if (STATE.test(name)) {
      if (node[name] !== value) node[name] = value ?? "";
    } else if (value == null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
}
