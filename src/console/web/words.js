// t`Reset ${group}` is a text in the user's language. zh.js has it under the key "Reset {0}".
import { preference } from "./preferences.js";

export const language =
  preference("language") || (navigator.language.startsWith("zh") ? "zh" : "en");
const translations = {};

// Adds the texts of a file, before the modules that have them are loaded.
export const learn = async (file) =>
  language === "zh" && Object.assign(translations, (await import(file)).default);

await learn("./zh.js");
const findings = language === "zh" ? (await import("./zh_findings.js")).default : {};

// What stands in `text` for each {n} of `format`; nothing if it has another form.
function valuesIn(text, format) {
  const [first, ...others] = format.split(/{\d}/);
  if (!others.length) return text === first && [];
  const last = others.pop();
  if (!text.startsWith(first) || !text.endsWith(last)) return;
  let rest = text.slice(first.length, text.length - last.length);
  const values = [];
  for (const between of others) {
    const at = rest.indexOf(between);
    if (at < 0) return;
    values.push(rest.slice(0, at));
    rest = rest.slice(at + between.length);
  }
  return [...values, rest];
}

// The text or the remedy of a finding, which the Console sends in English, in the user's language.
export function inWords(text, depth = 0) {
  for (const [format, translation] of text && depth < 2 ? Object.entries(findings) : []) {
    const values = valuesIn(text, format);
    if (values) return translation.replace(/{(\d)}/g, (_, i) => inWords(values[i], depth + 1));
  }
  return text;
}

export function t(parts, ...values) {
  const key = parts.reduce((text, part, i) => `${text}{${i - 1}}${part}`);
  return (translations[key] ?? key).replace(/{(\d)}/g, (_, i) => values[i]);
}
