// The files of the pages, and the texts in them that are translated.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

export const PAGES = fileURLToPath(new URL("../../../src/console/web", import.meta.url));

export const files = readdirSync(PAGES, { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map((entry) => join(entry.parentPath, entry.name));

// The file of translations that is loaded with a file of the pages.
export function translationsOf(file) {
  const own =
    /^\/(?:pages\/)?(run|user|scaling|proxies|recover|sites|login|audit|alerts|disk|differences)/;
  const name = file.slice(PAGES.length).match(own)?.[1];
  return name ? `zh_${name === "user" ? "users" : name}.js` : "zh.js";
}

// The modules with all that they import.
export function withImports(...names) {
  const found = new Set(names.map((name) => join(PAGES, name)));
  for (const file of found) {
    for (const [, name] of readFileSync(file, "utf8").matchAll(/^import [^;]*"([^"]+)";/gm))
      found.add(join(dirname(file), name));
  }
  return [...found];
}

const isOfRun = (name) => name.startsWith("run");

// The size of a file as the Console of this build sends it. It compresses all but HTML.
export function sizeSent(file) {
  const bytes = readFileSync(file.replace(PAGES, `${process.env.BIN}/../src/console/served`));
  return (file.endsWith(".html") ? bytes : gzipSync(bytes)).length;
}

// What a browser fetches before it shows its first page, if that is pages/NAME.js.
export const firstLoad = (name, ...translations) =>
  withImports(
    "index.html",
    "console.css",
    "icon.svg",
    "main.js",
    `pages/${name}.js`,
    ...(isOfRun(name) ? ["pages/run.js", "run/viewer.css"] : []),
    ...translations,
  );

export const firstLoadInChinese = (name) =>
  firstLoad(
    name,
    "zh.js",
    "zh_findings.js",
    ...(isOfRun(name) ? [] : ["zh_answers.js"]),
    ...(name === "brokers" ? ["zh_status.js"] : []),
    ...(name === "sites" ? ["zh_site_moves.js"] : []),
    translationsOf(`${PAGES}/pages/${name}.js`),
  );

// t`Reset ${group}` gives "Reset {0}". A value in a text must not have a template of its own.
export function texts(some = files) {
  const code = some
    .filter((file) => file.endsWith(".js"))
    .map((file) => readFileSync(file, "utf8").replace(/^\s*\/\/.*/gm, ""));
  const keys = [...code.join("\n").matchAll(/(?<![\w`])(?<=[\s([{,])t`([^`]*)`/g)].map(
    ([, text]) => {
      let number = 0;
      return text.replace(/\$\{(?:[^{}]|\{[^{}]*\})*\}/g, () => `{${number++}}`);
    },
  );
  return [...new Set(keys)].sort();
}
