// The small pieces of which pages are made. A tone is "good", "warn", "bad" or "info".
import { h } from "../dom.js";
import { amend, href, route } from "../router.js";
import { failure } from "./notices.js";

export const link = (text, path, query) => h("a", { href: href(path, query) }, text);
export const brokerLink = (name) => link(name, ["brokers", name]);
export const topicLink = (name) => link(name, ["topics", name]);
export const groupLink = (name) => link(name, ["groups", name]);

export const badge = (text, tone) => h("span.badge", { class: tone }, text);
export const toned = (text, tone) => (tone ? h("span.toned", { class: tone }, text) : text);
export const button = (text, onclick, look) =>
  h("button", { type: "button", onclick, class: look }, text);
export const spaced = (items) => items.filter(Boolean).map((item) => [item, " "]);

export const heading = (title, badges, ...actions) =>
  h("header.row", h("h1", title), h("span.grow", badges), actions);

export const card = (title, content, ...tools) =>
  h("section.card", { key: title }, h("header.row", h("h2.grow", title), tools), content);

// Both take [name, value] pairs, and leave out what is false.
export const tiles = (...pairs) =>
  h(
    "dl.tiles",
    pairs.map((pair) => pair && h("", h("dt", pair[0]), h("dd", pair[1]))),
  );
export const facts = (pairs) =>
  h(
    "dl.facts",
    pairs.map((pair) => pair && [h("dt", pair[0]), h("dd", pair[1])]),
  );

export const navigation = (label, entries) =>
  h(
    "nav.tabs",
    { "aria-label": label },
    entries.map(([text, href, current]) =>
      h("a", { href, "aria-current": current && "page" }, text),
    ),
  );

// `views` is {name: [title, function that makes the content]}; the name follows `base` in the path.
export async function tabs(label, base, views) {
  const names = Object.keys(views).filter((name) => views[name]);
  const open = names.find((name) => name === route().path[base.length]) ?? names[0];
  const entries = names.map((name) => [views[name][0], href([...base, name]), name === open]);
  return [
    navigation(label, entries),
    h(".stack", { key: open }, await views[open][1]().catch(failure)),
  ];
}

// `options` is a list of values, or of [value, text].
export const select = (attributes, options) =>
  h(
    "select",
    attributes,
    options.map((option) => {
      const [value, text = value] = [option].flat();
      return h("option", { key: value, value }, text);
    }),
  );

export const filterBox = (label) =>
  input("q", label, {
    type: "search",
    oninput: ({ target }) => amend({ q: target.value, offset: null }),
  });

// Whether one of the texts has what is in the filter box.
export function matcher() {
  const wanted = (route().query.q ?? "").trim().toLowerCase();
  return (...texts) => texts.some((text) => text?.toLowerCase().includes(wanted));
}

// A list to choose from that is kept in the address under `name`.
export const choice = (label, name, options) =>
  select(
    {
      "aria-label": label,
      value: route().query[name] ?? options[0][0],
      onchange: ({ target }) => amend({ [name]: target.value, offset: null }),
    },
    options,
  );

export const input = (name, label, more) =>
  h("input", {
    name,
    placeholder: label,
    "aria-label": label,
    value: route().query[name],
    ...more,
  });

// Calls `use` with the values of a form's fields.
export const submitted = (use) => (event) => {
  event.preventDefault();
  use(Object.fromEntries(new FormData(event.target)));
};
