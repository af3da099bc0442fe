// The dialog for what this browser remembers.
import { session } from "../api.js";
import { closeDialog, dialog } from "../components/dialog.js";
import { field, fields } from "../components/form.js";
import { button } from "../components/parts.js";
import { h } from "../dom.js";
import { applyTheme, prefer, preference } from "../preferences.js";
import { redraw } from "../router.js";
import { t } from "../words.js";

function option(name, label, options) {
  const oninput = ({ target }) => {
    prefer(name, target.value);
    if (name === "language") location.reload();
    applyTheme();
    redraw();
  };
  return field({ [name]: preference(name) }, name, label, { options, oninput });
}

export const openOptions = (showKeys) =>
  dialog(t`Options`, () => [
    fields(
      option("theme", t`Theme`, [
        ["", t`Automatic`],
        ["light", t`Light`],
        ["dark", t`Dark`],
      ]),
      option("language", t`Language`, [
        ["", t`Automatic`],
        ["en", "English"],
        ["zh", "中文"],
      ]),
      option("zone", t`Time`, [
        ["", t`Local`],
        ["utc", "UTC"],
        ["relative", t`Relative`],
      ]),
      /operator|admin/.test(session.role) &&
        option("mode", t`Mode`, [
          ["", t`Normal`],
          ["look", t`Read-only`],
        ]),
    ),
    h(
      "footer.row",
      h("small.grow", `rocketmq-cpp ${session.version}`),
      button(t`Shortcuts`, showKeys),
      button(t`Close`, closeDialog),
    ),
  ]);
