// The files of the pages, and the texts in them that are translated.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const PAGES = fileURLToPath(new URL("../../src/console/web", import.meta.url));

export const files = readdirSync(PAGES, { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile())
  .map((entry) => join(entry.parentPath, entry.name));

// t`Reset ${group}` gives "Reset {0}". A value in a text must not have a template of its own.
export function texts() {
  const code = files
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
