// What can be told of the pages without a browser.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import {
  files,
  firstLoad,
  firstLoadInChinese,
  PAGES,
  sizeSent,
  texts,
  translationsOf,
  withImports,
} from "./sources.js";

const pages = readdirSync(`${PAGES}/pages`).map((file) => file.replace(".js", ""));

for (const [what, some, most, fewest = 21] of [
  ...pages.flatMap((name) => [
    [`the first load of ${name}`, firstLoad(name), 60_000, 18],
    [`the Chinese load of ${name}`, firstLoadInChinese(name), 60_000],
  ]),
  ["all pages", files, 250_000],
]) {
  test(`row 54: ${what}, as it is sent, has ${most} bytes at most`, (t) => {
    const size = some.reduce((sum, file) => sum + sizeSent(file), 0);
    t.diagnostic(`${size} bytes in ${some.length} files`);
    assert.ok(some.length >= fewest && size <= most, `${size} bytes`);
  });
}

test("index.html names all that main.js imports, and nothing else", () => {
  const named = readFileSync(`${PAGES}/index.html`, "utf8").matchAll(/"([^"]+\.js)"/g);
  assert.deepEqual(
    [...named].map(([, name]) => `${PAGES}/${name}`).sort(),
    withImports("main.js").sort(),
  );
});

const read = async (name) =>
  (await import(`data:text/javascript;base64,${readFileSync(`${PAGES}/${name}`, "base64")}`))
    .default;

const withoutValues = (text) => text.replace(/({[^}]*})+/g, "{}");

const isSentence = (text) => /(\b[a-z']+\b.*){3}|^[A-Z].* .*\.$/i.test(text) && / /.test(text);

// The string literals of a file below src/console, but those of log lines.
function literalsOf(name) {
  const code = readFileSync(`${PAGES}/../${name}`, "utf8")
    .replace(/^\s*\/\/.*|'"'|RMQ_LOG\([^;]*;/gm, "")
    .replace(/"\s*\n\s*"/g, "");
  return [...code.matchAll(/"((?:\\.|[^"\\])*)"/g)].map(([, text]) =>
    withoutValues(text.replaceAll('\\"', '"')),
  );
}

test("row 50: Chinese has each sentence of a finding, and no other", async () => {
  const sentences = (all) => [...new Set(all)].filter((text) => text.endsWith(".")).sort();
  assert.deepEqual(
    sentences(Object.keys(await read("zh_findings.js")).map(withoutValues)),
    sentences(
      readdirSync(`${PAGES}/..`)
        .filter((name) => /^(.*findings|differences|incidents)\.cc$/.test(name))
        .flatMap(literalsOf),
    ),
  );
});

test("row 50: Chinese has each sentence of the API's answers, and none that is gone", async () => {
  const answering = readdirSync(`${PAGES}/..`).filter((name) =>
    /^(api_.*|access|alerts|browser|call|change_reader|console|input|messages|model|outcome|poller|recordings|reset_plan|server_settings|setting_rules|webhook)\.cc$/.test(
      name,
    ),
  );
  const passedOn = [
    "config/schema",
    "config/settings",
    "wire/name_rules",
    "client/admin/admin_call",
    "client/admin/drain",
    "client/admin/group_tables",
    "client/admin/move_messages",
    "client/admin/resend",
    "client/admin/spread",
    "client/admin/admin_targets",
    "filter/sql_builder",
    "filter/sql_parser",
    "filter/sql_token",
    "filter/tag_expression",
  ];
  // Errors of the start, names of a record's fields, and headers.
  const notShown =
    /--add-user|holds no hash|list of rules|IPv6|'self'|HttpOnly|filename=|^read the|^console:|^ /;
  const formats = Object.keys(await read("zh_answers.js")).map(withoutValues);
  const own = answering.flatMap(literalsOf);
  const isKnown = (text) =>
    formats.includes(text) ||
    formats.includes(`{} ${text}`) ||
    formats.includes(text.replace(/^{}: /, "")) ||
    formats.includes(text.split(": ")[0]);
  assert.deepEqual(
    own.filter((text) => isSentence(text) && !notShown.test(text) && !isKnown(text)),
    [],
  );
  const all = [
    ...own,
    ...passedOn.flatMap((name) => literalsOf(`../${name}.cc`)),
    ...literalsOf("../client/admin/admin_users.h"),
  ];
  // Some are a format with a value filled in.
  const literals = new Set(all);
  const fits = (format, text) => {
    const [before, after] = text.split(/{}(.*)/);
    const value = format.slice(before.length, format.length - after?.length);
    return (
      text.includes(format.replace(/^{} /, "")) ||
      (before && literals.has(value) && before + value + after === format)
    );
  };
  assert.deepEqual(
    formats.filter((format) => !all.some((text) => fits(format, text))),
    [],
  );
});

test("row 50: Chinese has each sentence about a broker's status, and none that is gone", async () => {
  const known = Object.keys(await read("zh_status.js"));
  const literals = literalsOf("status_keys.cc");
  assert.deepEqual(
    literals.filter((text) => isSentence(text) && !known.includes(text)),
    [],
  );
  assert.deepEqual(
    known.filter((text) => !literals.includes(text)),
    [],
  );
});

test("Chinese has each sentence of a move to another site, and none that is gone", async () => {
  const known = Object.keys(await read("zh_site_moves.js")).map(withoutValues);
  const own = literalsOf("site_moves.cc");
  const all = [...own, ...literalsOf("../client/admin/sites.cc")];
  assert.deepEqual(
    own.filter((text) => isSentence(text) && !known.includes(text)),
    [],
  );
  assert.deepEqual(
    known.filter((format) => !all.some((text) => text.startsWith(format))),
    [],
  );
});

test("row 50: Chinese has each text with its values, and no other", async () => {
  const textsFor = (name) => texts(files.filter((file) => translationsOf(file) === name));
  const values = (text) => (text.match(/{\d}/g) ?? []).sort();
  for (const name of new Set(files.map(translationsOf))) {
    const chinese = await read(name);
    const common = name === "zh.js" ? [] : textsFor("zh.js");
    assert.deepEqual(
      Object.keys(chinese).sort(),
      textsFor(name).filter((text) => !common.includes(text)),
    );
    for (const [english, text] of Object.entries(chinese))
      assert.deepEqual(values(text), values(english), english);
  }
});

test("the audit has a sentence for each action of the API", () => {
  const sentences = readFileSync(`${PAGES}/pages/audit_words.js`, "utf8");
  const actions = literalsOf("routes.cc").filter((text) =>
    /^(?!openapi)[a-z]+\.[a-z]+$/.test(text),
  );
  assert.ok(actions.length > 30);
  assert.deepEqual(
    actions.filter((action) => !sentences.includes(`"${action}":`)),
    [],
  );
});

test("the audit has a sentence for each request that a server logs as a change", () => {
  const source = (name) => readFileSync(`${PAGES}/../../${name}`, "utf8");
  const rows = [
    "broker/broker_service",
    "namesrv/name_server_handler",
    "controller/controller_service",
  ]
    .flatMap((name) => source(`${name}.cc`).split(/(?=\{(?:Code|RequestCode|wire)::k)/))
    .map((row) => row.match(/^\{\w*Code::(\w+),[^;]*?(Access::k(Change|Delete)|\schange\})/)?.[1]);
  // CHANGE-2: the requests that move the messages of a drain get no entry.
  const codes = rows.filter((code) => code && !/Messages$/.test(code));
  const names = codes.map(
    (code) => source("wire/request_code.h").match(`X\\(${code}, \\d+, (\\w+)`)[1],
  );
  const sentences = readFileSync(`${PAGES}/pages/audit_words.js`, "utf8");
  assert.ok(names.length > 30);
  assert.deepEqual(
    names.filter((name) => !sentences.includes(` ${name}:`)),
    [],
  );
});

test("no file makes markup or code of a string", () => {
  const risky =
    /innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|\beval\(|new Function/;
  assert.deepEqual(
    files.filter((file) => risky.test(readFileSync(file, "utf8"))),
    [],
  );
});
