// A message's properties as lines of "name=value". A name or a value that such a line would change,
// for example one with a line break, stands in quotes as in JSON.

const QUOTED = String.raw`"(?:[^"\\\n]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"`;
const LINE = new RegExp(String.raw`^\s*(${QUOTED}|[^=]+?)\s*(?:=(.*))?$`, "s");
const IS_QUOTED = new RegExp(`^${QUOTED}$`);

const quoted = (text, needsQuotes) => (needsQuotes.test(text) ? JSON.stringify(text) : text);
const unquoted = (text) => (IS_QUOTED.test(text) ? JSON.parse(text.replaceAll("\t", "\\t")) : text);

export const linesOf = (properties) =>
  Object.entries(properties)
    .map(([name, value]) => `${quoted(name, /^"|[\s=]/)}=${quoted(value, /^"|[\r\n]/)}`)
    .join("\n");

export const propertiesOf = (lines) =>
  Object.fromEntries(
    lines
      .split("\n")
      .filter((line) => line.trim())
      .map((line) => {
        const [, name = "", value = ""] = line.match(LINE) ?? [];
        return [unquoted(name), unquoted(value)];
      }),
  );
