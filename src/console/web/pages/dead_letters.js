// A group's dead letters, and giving them to the group again.
import { call, change, mayChange, url } from "../api.js";
import { action, field, form } from "../components/form.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { t } from "../words.js";
import { browse } from "./browse.js";

const request = (group, places) => ["POST", ["groups", group, "resend"], { places }];

const resendOne = (group, { place }) =>
  form({
    title: t`Resend`,
    submit: t`Resend`,
    view: () => h("p", t`Only ${group} gets it again. It stays in this list.`),
    request: () => request(group, [place]),
  });

// Goes from the newest to the oldest, so that what dies again meanwhile is not sent twice. Closing
// the dialog stops it.
function resendAll({ name, deadLetters }) {
  const values = { rate: 100 };
  let sent = 0;
  let cursor;
  async function send() {
    const node = document.querySelector("dialog[open]");
    do {
      const second = new Promise((done) => setTimeout(done, 1000));
      const page = await call(
        "GET",
        url(["topics", `%DLQ%${name}`, "messages"], { cursor, limit: values.rate }),
      );
      const places = page.items.map(({ place }) => place);
      const answer = places.length ? await change(...request(name, places)) : { results: [] };
      const refused = answer.results.filter(({ ok }) => !ok);
      sent += places.length - refused.length;
      cursor = page.next;
      if (refused.length) return { ok: false, results: refused };
      draw();
      if (cursor) await second;
    } while (cursor && node.open);
    return {};
  }
  const draw = form({
    title: t`Resend all`,
    submit: t`Resend`,
    view: () => [
      field(values, "rate", t`Messages a second`, { min: 1, max: 500 }),
      h("p", { role: "status" }, t`${count(sent)} of ${count(deadLetters)} resent`),
    ],
    request: () => request(name, ["…"]),
    send,
    done: () => t`${count(sent)} of ${count(deadLetters)} resent`,
  });
}

export async function deadLetters(group) {
  if (group.deadLetters === 0) return h("p.dim", t`No messages.`);
  const column = mayChange() && [
    t`Actions`,
    (row) => action(t`Resend`, () => resendOne(group.name, row)),
  ];
  return [
    mayChange() &&
      h(
        "",
        action(t`Resend all`, () => resendAll(group)),
      ),
    await browse(`%DLQ%${group.name}`, column),
  ];
}
