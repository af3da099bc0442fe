// The one modal dialog. The browser keeps the focus inside, and gives it back afterwards.
import { h, render } from "../dom.js";

export const closeDialog = () => document.querySelector("dialog[open]")?.close();

// Returns the function that draws `view` again.
export function dialog(title, view, look = "") {
  closeDialog();
  const node = document.body.appendChild(document.createElement("dialog"));
  const draw = () => render(node, h(".stack", h("h2", title), view()));
  Object.assign(node, { className: look, ariaLabel: title, onclose: () => node.remove() });
  draw();
  node.showModal();
  return draw;
}
