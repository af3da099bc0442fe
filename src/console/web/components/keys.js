// A page's keys, each [keys, what they do, action]. Keys are "j", "g t" (one after the other) or
// "Ctrl k". Only those with Ctrl work in a field or a dialog.
import { h } from "../dom.js";

export function listenToKeys(keys) {
  let last;
  const actionOf = (wanted) => keys.find(([name]) => name === wanted)?.[2];
  addEventListener("keydown", (event) => {
    const { key, target } = event;
    const withCtrl = (event.ctrlKey || event.metaKey) && !event.altKey;
    const isTaken = event.altKey || target.closest("input, textarea, select, dialog[open]");
    const action = withCtrl
      ? actionOf(`Ctrl ${key}`)
      : !isTaken && (actionOf(`${last} ${key}`) ?? actionOf(key));
    last = action || isTaken ? "" : key;
    if (!action) return;
    event.preventDefault();
    action();
  });
}

export const keyTable = (keys) =>
  h(
    "dl.facts",
    keys.map(([name, meaning]) => [h("dt", h("kbd", name)), h("dd", meaning)]),
  );
