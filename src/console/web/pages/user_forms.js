// The dialogs that change the brokers' users and policies. Each change goes to all masters.
import { field, fields, form } from "../components/form.js";
import { h } from "../dom.js";
import { go } from "../router.js";
import { t } from "../words.js";

export const ACTIONS = ["Pub", "Sub", "Create", "Update", "Delete", "Get", "List"];

export const pathOfUser = (name, ...more) => ["acl", "users", name, ...more];

const passwordField = (values, label, more) =>
  field(values, "password", label, { type: "password", autocomplete: "new-password", ...more });
const typeField = (values, more) =>
  field(values, "type", t`Type`, {
    options: ["Normal", "Super"],
    hint: t`A Super user passes every check.`,
    ...more,
  });

export function newUser() {
  const values = { name: "", password: "", type: "Normal" };
  form({
    title: t`New user`,
    submit: t`Create`,
    view: () =>
      fields(
        field(values, "name", t`Name`, { required: true, hint: t`The clients' access key` }),
        passwordField(values, t`Password`, { required: true, hint: t`The clients' secret key` }),
        typeField(values),
      ),
    request: () => ["POST", ["acl", "users"], values],
    done: () => void go(["users", values.name]),
  });
}

// Only what was changed is sent, so a new password leaves each broker's type as it is.
export function editUser(name, { type }) {
  const values = { password: "", hours: 0, type };
  const changes = () => ({
    ...(values.password && { password: values.password }),
    ...(values.password &&
      values.hours && { keepFormerPasswordSeconds: Math.round(values.hours * 3600) }),
    ...(values.type !== type && { type: values.type }),
  });
  form({
    title: t`Edit ${name}`,
    submit: t`Save`,
    view: () =>
      fields(
        passwordField(values, t`New password`, { hint: t`Leave it empty to keep the password.` }),
        field(values, "hours", t`Hours that the former password still works`, {
          min: 0,
          max: 8760,
          step: "any",
          hint: t`With 0, a new password cuts off running clients at once.`,
        }),
        typeField(values),
      ),
    request: () => Object.keys(changes()).length > 0 && ["PATCH", pathOfUser(name), changes()],
  });
}

export const endFormerPassword = (name) =>
  form({
    title: t`End the former password`,
    submit: t`End it now`,
    danger: true,
    view: () => h("p", t`Clients that still sign with it are refused at once.`),
    request: () => ["PATCH", pathOfUser(name), { keepFormerPasswordSeconds: 0 }],
  });

export const setEnabled = (name, enabled) =>
  form({
    title: enabled ? t`Enable ${name}` : t`Disable ${name}`,
    submit: enabled ? t`Enable` : t`Disable`,
    danger: !enabled,
    view: () => h("p", t`The brokers refuse each request of a disabled user. Its policies stay.`),
    request: () => ["PATCH", pathOfUser(name), { enabled }],
  });

export const copyUser = (name, from) =>
  form({
    title: t`Copy ${name} from ${from}`,
    submit: t`Copy`,
    view: () =>
      h("p", t`All other brokers get the password, type, state and policies that ${from} has.`),
    request: () => ["POST", pathOfUser(name, "copy"), { from }],
  });

// `old` is the entry to replace, if any.
export function editEntry(name, old) {
  const values = {
    resource: old?.resource ?? "",
    decision: old?.decision ?? "Allow",
    policyType: old?.policyType ?? "Custom",
    sourceIps: old?.sourceIps.join(", ") ?? "",
  };
  const has = (action) => !!old?.actions.some((one) => one === action || one === "All");
  const ticked = Object.fromEntries(ACTIONS.map((action) => [action, has(action)]));
  function request() {
    const actions = ACTIONS.filter((action) => ticked[action]);
    // Commas alone must not pass for "any address": the API refuses them.
    const sourceIps = values.sourceIps.trim()
      ? (values.sourceIps.match(/[^\s,]+/g) ?? [""])
      : undefined;
    return (
      actions.length > 0 && ["PUT", pathOfUser(name, "entry"), { ...values, actions, sourceIps }]
    );
  }
  form({
    title: old ? t`Edit ${old.resource}` : t`New entry`,
    submit: t`Save`,
    view: () => [
      fields(
        !old &&
          field(values, "resource", t`Resource`, {
            required: true,
            hint: "Topic:orders, Group:bill*, Cluster:*, *",
          }),
        field(values, "decision", t`Decision`, { options: ["Allow", "Deny"] }),
        field(values, "sourceIps", t`Source addresses`, {
          hint: t`Empty: any. Example: 10.0.0.7, 10.1.0.0/16`,
        }),
        !old &&
          field(values, "policyType", t`Policy`, {
            options: ["Custom", "Default"],
            hint: t`Default entries decide only if no Custom entry matches.`,
          }),
      ),
      h(
        ".row",
        { role: "group", "aria-label": t`Actions` },
        ACTIONS.map((action) => field(ticked, action, action)),
      ),
      !old && h("p.dim", t`It replaces an entry with the same resource and policy.`),
    ],
    request,
  });
}

export const deleteEntry = (name, { policyType, resource }) =>
  form({
    title: t`Delete ${resource}`,
    submit: t`Delete`,
    danger: true,
    view: () => h("p", t`The entry is deleted on all brokers. The other entries decide then.`),
    request: () => ["DELETE", pathOfUser(name, "entry"), { policyType, resource }],
  });
