// A page's keys, each [keys, what they do, action]. Keys are "j", "g t" (one after the other) or
// "Ctrl k". Only those with Ctrl work in a field or a dialog. Keys that have a condition, `apply`,
// go before the others while it holds.
import { h } from "../dom.js";

export function listenToKeys(keys, apply) {
  let last;
  const actionOf = (wanted) => keys.find(([name]) => name === wanted)?.[2];
  const listener = (event) => {
    const { key, target } = event;
    if (event.defaultPrevented || apply?.() === false) return;
    const withCtrl = (event.ctrlKey || event.metaKey) && !event.altKey;
    const isTaken = event.altKey || target.closest("input, textarea, select, dialog[open]");
    const action = withCtrl
      ? actionOf(`Ctrl ${key}`)
      : !isTaken && (actionOf(`${last} ${key}`) ?? actionOf(key));
    last = action || isTaken ? "" : key;
    if (!action) return;
    event.preventDefault();
    action();
  };
  addEventListener("keydown", listener, { capture: Boolean(apply) });
}

export const keyTable = (keys) =>
  h(
    "dl.facts",
    keys.map(([name, meaning]) => [h("dt", h("kbd", name)), h("dd", meaning)]),
  );
