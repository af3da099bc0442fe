// t`Reset ${group}` is a text in the user's language. zh.js has it under the key "Reset {0}".
import { preference } from "./preferences.js";

export const language =
  preference("language") || (navigator.language.startsWith("zh") ? "zh" : "en");
const translations = {};

// Adds the texts of a file, before the modules that have them are loaded.
export const learn = async (file) =>
  language === "zh" && Object.assign(translations, (await import(file)).default);

await learn("./zh.js");

export function t(parts, ...values) {
  const key = parts.reduce((text, part, i) => `${text}{${i - 1}}${part}`);
  return (translations[key] ?? key).replace(/{(\d)}/g, (_, i) => values[i]);
}
