// What can be told of the pages without a browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { files, PAGES, texts } from "./sources.js";

test("row 54: all files, each gzipped by itself, have 60,000 bytes at most", (t) => {
  const size = files.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0);
  t.diagnostic(`${size} bytes in ${files.length} files`);
  assert.ok(files.length > 20 && size <= 60_000, `${size} bytes`);
});

test("row 50: Chinese has each text with its values, and no other", async () => {
  const { default: chinese } = await import(
    `data:text/javascript;base64,${readFileSync(`${PAGES}/zh.js`, "base64")}`
  );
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
