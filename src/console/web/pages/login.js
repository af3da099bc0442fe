// Stands in for every page until the user has logged in.
import { change, session } from "../api.js";
import { field } from "../components/form.js";
import { failure } from "../components/notices.js";
import { submitted } from "../components/parts.js";
import { h } from "../dom.js";
import { redraw } from "../router.js";
import { t } from "../words.js";

let values = {};
let refusal;

async function logIn() {
  try {
    await change("POST", ["session"], values);
    [values, refusal] = [{}, null];
  } catch (error) {
    refusal = error;
    redraw();
  }
}

export const login = () =>
  h(
    "form.stack.login",
    { onsubmit: submitted(logIn) },
    h("h1", t`Log in`),
    session.login === "token"
      ? field(values, "token", t`Token`, {
          type: "password",
          required: true,
          autofocus: true,
          hint: t`The Console printed it when it started.`,
        })
      : [
          field(values, "user", t`User`, {
            autocomplete: "username",
            required: true,
            autofocus: true,
          }),
          field(values, "password", t`Password`, {
            type: "password",
            autocomplete: "current-password",
            required: true,
          }),
        ],
    h(
      "p.dim",
      t`This is a login of the Console. The brokers' users, which clients sign with, cannot log in here. The exception is the Console's own user, if it has no other logins.`,
    ),
    refusal && failure(refusal),
    h("button.primary", t`Log in`),
  );
