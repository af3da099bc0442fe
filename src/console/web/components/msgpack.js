// Reads MessagePack into indented text. Integers keep all their digits.
import { hex } from "./protobuf.js";

const DEEPEST = 32;

function decode(bytes) {
  let at = 0;
  function take(count) {
    if (at + count > bytes.length) throw RangeError();
    return bytes.subarray(at, (at += count));
  }
  const unsigned = (size) => BigInt(`0x${hex(take(size))}`);
  const length = (size) => Number(unsigned(size));
  const real = (size) => new DataView(take(size).slice().buffer)[`getFloat${8 * size}`](0);
  const text = (size) =>
    JSON.stringify(new TextDecoder("utf-8", { fatal: true }).decode(take(size)));
  const extension = (size) => `ext ${BigInt.asIntN(8, unsigned(1))} <${hex(take(size), " ")}>`;

  function collection(count, isMap, depth) {
    if (depth === DEEPEST) throw RangeError();
    const lines = [];
    while (lines.length < count)
      lines.push(
        `\n${"  ".repeat(depth + 1)}${isMap ? `${value(depth + 1)}: ` : ""}${value(depth + 1)}`,
      );
    const inner = count ? `${lines.join()}\n${"  ".repeat(depth)}` : "";
    return isMap ? `{${inner}}` : `[${inner}]`;
  }

  function value(depth) {
    const [type] = take(1);
    const size = (first) => 1 << (type - first);
    if (type < 0x80) return type;
    if (type < 0xa0) return collection(type & 15, type < 0x90, depth);
    if (type < 0xc0) return text(type & 31);
    if (type === 0xc1) throw RangeError();
    if (type < 0xc4) return type === 0xc0 ? "null" : type === 0xc3;
    if (type < 0xc7) return `<${hex(take(length(size(0xc4))), " ")}>`;
    if (type < 0xca) return extension(length(size(0xc7)));
    if (type < 0xcc) return real(4 * size(0xca));
    if (type < 0xd0) return unsigned(size(0xcc));
    if (type < 0xd4) return BigInt.asIntN(8 * size(0xd0), unsigned(size(0xd0)));
    if (type < 0xd9) return extension(size(0xd4));
    if (type < 0xdc) return text(length(size(0xd9)));
    if (type < 0xe0) return collection(length(type & 1 ? 4 : 2), type > 0xdd, depth);
    return type - 256;
  }

  const whole = `${value(0)}`;
  return at === bytes.length && whole;
}

// Returns nothing unless the bytes are exactly one value.
export function msgpack(bytes) {
  try {
    return decode(bytes);
  } catch {
    return undefined;
  }
}
