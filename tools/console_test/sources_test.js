// What can be told of the pages without a browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { files, firstLoad, isOfRuns, PAGES, texts } from "./sources.js";

for (const [what, some, most] of [
  ["the first load", firstLoad(), 60_000],
  ["all pages", files, 250_000],
]) {
  test(`row 54: ${what}, each file gzipped by itself, has ${most} bytes at most`, (t) => {
    const size = some.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0);
    t.diagnostic(`${size} bytes in ${some.length} files`);
    assert.ok(some.length > 20 && size <= most, `${size} bytes`);
  });
}

const read = async (name) =>
  (await import(`data:text/javascript;base64,${readFileSync(`${PAGES}/${name}`, "base64")}`))
    .default;

test("row 50: Chinese has each sentence of a finding, and no other", async () => {
  const code = readFileSync(`${PAGES}/../findings.cc`, "utf8")
    .replace(/^\s*\/\/.*/gm, "")
    .replace(/"\s*\n\s*"/g, "");
  const sentences = (all) =>
    [...new Set(all)]
      .filter((text) => text.endsWith("."))
      .map((text) => text.replace(/({[^}]*})+/g, "{}"))
      .sort();
  const literals = [...code.matchAll(/"((?:\\.|[^"\\])*)"/g)].map(([, text]) => text);
  assert.deepEqual(sentences(Object.keys(await read("zh_findings.js"))), sentences(literals));
});

test("row 50: Chinese has each text with its values, and no other", async () => {
  const common = await read("zh.js");
  const chinese = { ...common, ...(await read("zh_run.js")) };
  assert.deepEqual(Object.keys(common).sort(), texts(files.filter((file) => !isOfRuns(file))));
  assert.deepEqual(Object.keys(chinese).sort(), texts());
  const values = (text) => (text.match(/{\d}/g) ?? []).sort();
  for (const [english, text] of Object.entries(chinese))
    assert.deepEqual(values(text), values(english), english);
});

test("no file makes markup or code of a string", () => {
  const risky =
    /innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|\beval\(|new Function/;
  assert.deepEqual(
    files.filter((file) => risky.test(readFileSync(file, "utf8"))),
    [],
  );
});
