// t`Reset ${group}` is a text in the user's language. zh.js has it under the key "Reset {0}".
import { preference } from "./preferences.js";

export const language =
  preference("language") || (navigator.language.startsWith("zh") ? "zh" : "en");
const translations = {};
const read = async (file) => (language === "zh" ? (await import(file)).default : {});

// Adds the texts of a file, before the modules that have them are loaded.
export const learn = async (file) => Object.assign(translations, await read(file));

const formatsOf = (texts) =>
  Object.entries(texts).map(([format, translation]) => [format.split(/{\d}/), translation]);
const [findings] = await Promise.all([read("./zh_findings.js").then(formatsOf), learn("./zh.js")]);

let answers = [];
const answersByFile = {};

// Loads the sentences that `told` translates. If that fails, they stay in English.
export async function learnAnswers(file = "./zh_answers.js") {
  if (answersByFile[file]?.length) return;
  answersByFile[file] = await read(file).then(formatsOf, () => []);
  // A sentence without values comes before any format that would fit it, in whichever file.
  answers = Object.values(answersByFile)
    .flat()
    .sort(([one], [other]) => (one.length > 1) - (other.length > 1));
}

// What stands in `text` between the parts of a format; nothing if it has another form.
function valuesIn(text, [first, ...others]) {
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

const filled = (format, valueOf) => format.replace(/{(\d)}/g, (_, i) => valueOf(i));

// A format of one word, such as "{0} at {1}", would also fit any sentence that has this word.
const fitsNames = (parts, values) =>
  parts.join("").trim().includes(" ") || !values.some((value) => value.includes(" "));

// The text or the remedy of a finding, which the Console sends in English, in the user's language.
// A value may be a list with semicolons. What is not known stays in English.
export function inWords(text, depth = 0) {
  if (depth === 1 && text.includes("; "))
    return text
      .split("; ")
      .map((item) => inWords(item, depth))
      .join("; ");
  for (const [parts, translation] of text && depth < 2 ? findings : []) {
    const values = valuesIn(text, parts);
    if (values && fitsNames(parts, values))
      return filled(translation, (i) => inWords(values[i], depth + 1));
  }
  return text;
}

const JOINT = /[:.;] /;

// Any other sentence of an answer in the user's language. One that is not known as a whole is
// translated clause by clause, since errors are passed on as "context: cause". Values and clauses
// that are not known stay as they are.
export function told(text) {
  if (!text || !answers.length) return text;
  for (const [parts, translation] of answers) {
    const values = valuesIn(text, parts);
    if (values && !values.some((value) => JOINT.test(value)))
      return filled(translation, (i) => values[i]);
  }
  const at = text.search(JOINT);
  return at < 0
    ? text
    : told(text.slice(0, at)) + text.slice(at, at + 2) + told(text.slice(at + 2));
}

export function t(parts, ...values) {
  const key = parts.reduce((text, part, i) => `${text}{${i - 1}}${part}`);
  return filled(translations[key] ?? key, (i) => values[i]);
}
