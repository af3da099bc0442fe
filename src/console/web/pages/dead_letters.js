// A group's dead letters. Each is open until it is resent or dismissed.
import { call, change, mayChange, url } from "../api.js";
import { action, field, form } from "../components/form.js";
import { badge, spaced } from "../components/parts.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { t } from "../words.js";
import { browse } from "./browse.js";

const MARKS = { open: [t`Open`, "warn"], resent: [t`Resent`, "good"], dismissed: [t`Dismissed`] };
const MARK_OPTIONS = Object.entries(MARKS).map(([name, [text]]) => [name, text]);

const resending = (group, places) => ["POST", ["groups", group, "resend"], { places }];
const marking = (group, places, mark) => ["PUT", ["groups", group, "marks"], { places, mark }];

const resendOne = (group, { place }) =>
  form({
    title: t`Resend`,
    submit: t`Resend`,
    view: () => h("p", t`Only ${group} gets it again. It is marked as resent.`),
    request: () => resending(group, [place]),
    done: ({ results: [{ skipped }] }) =>
      skipped ? t`Nothing was resent, because this dead letter is no longer open.` : t`Done.`,
  });

function markOne(group, { place, mark }) {
  const values = { mark: mark === "open" ? "dismissed" : "open" };
  form({
    title: t`Mark`,
    submit: t`Save`,
    view: () =>
      field(values, "mark", t`State`, {
        options: MARK_OPTIONS,
        hint: t`Only open dead letters are counted and resent. A mark sends and deletes nothing.`,
      }),
    request: () => marking(group, [place], values.mark),
  });
}

// Changes the open ones from the newest to the oldest, so that what dies again meanwhile stays
// open. Closing the dialog stops it.
function changeAll({ name, openDeadLetters }, { request, progress, paced, ...texts }) {
  const values = { rate: paced ? 100 : 500 };
  let changed = 0;
  let cursor;
  const status = () => progress(count(changed), count(openDeadLetters));
  async function send() {
    const node = document.querySelector("dialog[open]");
    do {
      const second = paced && new Promise((done) => setTimeout(done, 1000));
      const page = await call(
        "GET",
        url(["topics", `%DLQ%${name}`, "messages"], { cursor, limit: values.rate, mark: "open" }),
      );
      const places = page.items.map(({ place }) => place);
      const { results } = places.length ? await change(...request(places)) : { results: [] };
      const refused = results.filter(({ ok }) => !ok);
      changed += results.filter(({ ok, skipped }) => ok && !skipped).length;
      if (refused.length) return { ok: false, results: refused };
      if (page.missing.length)
        throw {
          cause: t`Incomplete: not all servers have responded.`,
          remedy: page.missing[0].why,
        };
      cursor = page.next;
      draw();
      if (cursor && places.length) await second;
    } while (cursor && node.open);
    return {};
  }
  const draw = form({
    ...texts,
    view: () => [
      paced && field(values, "rate", t`Messages a second`, { min: 1, max: 500 }),
      h("p", { role: "status" }, status()),
    ],
    request: () => request(["…"]),
    send,
    done: status,
  });
}

const resendAll = (group) =>
  changeAll(group, {
    title: t`Resend all`,
    submit: t`Resend`,
    request: (places) => resending(group.name, places),
    progress: (some, all) => t`${some} of ${all} resent`,
    paced: true,
  });

const dismissAll = (group) =>
  changeAll(group, {
    title: t`Dismiss all`,
    submit: t`Dismiss`,
    request: (places) => marking(group.name, places, "dismissed"),
    progress: (some, all) => t`${some} of ${all} dismissed`,
  });

export async function deadLetters(group) {
  if (group.deadLetters === 0) return h("p.dim", t`No messages.`);
  const actions = (row) =>
    spaced([
      row.mark === "open" && action(t`Resend`, () => resendOne(group.name, row)),
      action(t`Mark`, () => markOne(group.name, row)),
    ]);
  return [
    h(
      ".row",
      h("span.grow", t`${count(group.openDeadLetters)} of ${count(group.deadLetters)} are open.`),
      group.openDeadLetters > 0 && [
        action(t`Resend all`, () => resendAll(group)),
        action(t`Dismiss all`, () => dismissAll(group)),
      ],
    ),
    await browse(`%DLQ%${group.name}`, {
      columns: [
        [t`State`, ({ mark }) => badge(...MARKS[mark])],
        mayChange() && [t`Actions`, actions],
      ],
      marks: MARK_OPTIONS,
    }),
  ];
}
