// Dialogs that change something.
import { change, curl, mayAdminister, mayChange } from "../api.js";
import { h } from "../dom.js";
import { t, told } from "../words.js";
import { closeDialog, dialog } from "./dialog.js";
import { failure, notice, say } from "./notices.js";
import { button, select } from "./parts.js";

// A button that only those see who may change things.
export const action = (text, act, look) => mayChange() && button(text, () => act(), look);
export const adminAction = (...all) => mayAdminister() && action(...all);

// A labelled control that keeps `values[name]`, whose type says what kind of control it is.
export function field(values, name, label, { options, hint, ...more } = {}) {
  const value = values[name];
  const type = { boolean: "checkbox", number: "number" }[typeof value];
  const oninput = ({ target }) =>
    (values[name] = { checkbox: target.checked, number: +target.value }[type] ?? target.value);
  const id = `field-${name}`;
  const attributes = { id, oninput, ...more };
  if (type === "checkbox")
    return h("label", h("input", { type, checked: value, ...attributes }), " ", label);
  return h(
    ".field",
    { key: name },
    h("label", { for: id }, label),
    options
      ? select({ value, ...attributes }, options)
      : h(more.rows ? "textarea" : "input", { type, value: `${value ?? ""}`, ...attributes }),
    hint && h("small", hint),
  );
}

export const fields = (...all) => h(".fields", all);

const results = (answer) =>
  answer.results.map((row) =>
    notice(
      row.ok ? "ok" : "error",
      [h("b", row.server ?? row.place), " ", h("span.dim", row.address)],
      told(row.note),
    ),
  );

// `request()` gives [method, path, body] for what `view()` shows now, or nothing if that is
// incomplete. `done(answer)` returns the confirmation. The dialog stays open if a server refuses.
export function form({ title, submit, danger, look, view, request, done, send = change, changed }) {
  let outcome, busy;
  async function onsubmit(event) {
    event.preventDefault();
    if (busy) return;
    busy = true;
    try {
      const answer = await send(...request());
      outcome = answer.ok === false && h(".stack", { role: "alert" }, results(answer));
      if (!outcome) {
        event.target.closest("dialog").close();
        say(done?.(answer) ?? t`Done.`);
      }
    } catch (error) {
      outcome = failure(error);
    }
    busy = false;
    draw();
  }
  const oninput = ({ target }) => (changed?.(target), draw());
  const draw = dialog(
    title,
    () => {
      const wanted = request();
      return h(
        "form.stack",
        { onsubmit, oninput },
        view(),
        outcome,
        wanted &&
          h(
            "details",
            h("summary.dim", t`As a command`),
            h("pre", { tabindex: 0 }, curl(...wanted)),
          ),
        h(
          "footer.row",
          button(t`Cancel`, closeDialog),
          h("button.primary", { class: danger && "bad", disabled: !wanted }, submit),
        ),
      );
    },
    look,
  );
  return draw;
}

// Deleting takes the name, typed.
export function confirmDeletion(section, name, loss, path = [section, name]) {
  const values = {};
  form({
    title: t`Delete ${name}`,
    submit: t`Delete`,
    danger: true,
    view: () => [loss, field(values, "name", t`Type the name to confirm`)],
    request: () => values.name === name && ["DELETE", path],
    done: () => void (location.hash = `#/${section}`),
  });
}
