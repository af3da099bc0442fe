// A message's body as JSON, text, hex, base64, Protocol Buffers or MessagePack.
import { url } from "../api.js";
import { h } from "../dom.js";
import { bytes } from "../format.js";
import { route } from "../router.js";
import { t } from "../words.js";
import { msgpack } from "./msgpack.js";
import { notice } from "./notices.js";
import { card, choice, link } from "./parts.js";
import { hex, protobuf } from "./protobuf.js";

const MOST = 65536; // characters or bytes on the page

// Indents the text itself: parsing and printing would round 64-bit numbers.
function indented(text) {
  let depth = 0;
  const line = (by) => `\n${"  ".repeat(Math.min(40, (depth += by)))}`;
  return text.replace(/"(?:\\.|[^"\\])*"|[{[]\s*[}\]]|[{}[\],:]|\s+/g, (token) => {
    if ("{[,".includes(token)) return token + line(token === "," ? 0 : 1);
    if ("}]".includes(token)) return line(-1) + token;
    return token === ":" ? ": " : token.trim();
  });
}

function isJson(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

function dump(part) {
  const lines = [];
  for (let at = 0; at < part.length; at += 16) {
    const row = part.subarray(at, at + 16);
    lines.push(
      `${at.toString(16).padStart(6, "0")}  ${hex(row, " ").padEnd(47)}  ${latin1(row).replace(/[^ -~]/g, ".")}`,
    );
  }
  return lines.join("\n");
}

const latin1 = (part) => Array.from(part, (byte) => String.fromCharCode(byte)).join("");

export function body({ text, base64, size, truncated, broker, offsetId }, path) {
  const all =
    text == null
      ? Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))
      : new TextEncoder().encode(text);
  const part = all.subarray(0, MOST);
  const decoded = protobuf(part);
  const unpacked = msgpack(part);
  const views = [
    all.length <= MOST && isJson(text) && ["json", "JSON", () => indented(text)],
    text != null && ["text", t`Text`, () => new TextDecoder().decode(part)],
    ["hex", "Hex", () => dump(part)],
    ["base64", "Base64", () => btoa(latin1(part))],
    decoded && ["protobuf", "Protobuf", () => decoded],
    unpacked && ["msgpack", "MessagePack", () => unpacked],
  ].filter(Boolean);
  const [, , view] = views.find(([name]) => name === route().query.as) ?? views[0];
  return card(
    t`Body`,
    [
      h("pre", { tabindex: 0 }, view()),
      (truncated || part.length < all.length) &&
        notice("info", t`Cut: ${bytes(part.length)} of ${bytes(size)} are shown.`),
    ],
    link(t`Record and filters`, ["brokers", broker, "store"], {
      record: BigInt(`0x${offsetId.slice(-16)}`),
    }),
    choice(t`Show as`, "as", views),
    h(
      "a.button",
      { href: url([...path, "body"]), download: "body" },
      t`Download`,
      ` ${bytes(size)}`,
    ),
  );
}
