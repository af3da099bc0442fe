// The address is the state: #/groups/billing/members?at=…

export function route() {
  const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)/);
  return {
    path: path.split("/").map(decode),
    query: Object.fromEntries(new URLSearchParams(query)),
  };
}

// A typed address may have "%RETRY%billing" as it is.
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function address(path, query = {}) {
  const given = Object.entries(query).filter(([, value]) => value != null && value !== "");
  return (
    path.map(encodeURIComponent).join("/") + (given.length ? `?${new URLSearchParams(given)}` : "")
  );
}

// Which of the recordings is shown, and at what time. A link keeps both.
export const moment = ({ run, at } = route().query) => ({ run, at });

export const href = (path, query) => `#/${address(path, { ...moment(), ...query })}`;

export const here = (changes) => href(route().path, { ...route().query, ...changes });

export const go = (path, query) => (location.hash = href(path, query));

export const redraw = () => dispatchEvent(new Event("redraw"));

// Changes the query without a step in the browser's history.
export function amend(changes) {
  history.replaceState(null, "", here(changes));
  redraw();
}

// Calls a function of a module, which is loaded for that if it has to be.
export const lazy =
  (file, name) =>
  async (...values) =>
    (await import(`./${file}.js`))[name](...values);
