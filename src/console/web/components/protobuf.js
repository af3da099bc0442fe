// Reads Protocol Buffers without their schema: field numbers and values.

const DEEPEST = 16;
const FIXED = { 1: 8, 5: 4 }; // bytes by wire type

function fieldsOf(bytes, depth) {
  const lines = [];
  let at = 0;
  function take(count) {
    if (at + count > bytes.length) throw RangeError();
    return bytes.subarray(at, (at += count));
  }
  function varint() {
    for (let value = 0n, shift = 0n; shift < 70n; shift += 7n) {
      const [byte] = take(1);
      value |= BigInt(byte & 127) << shift;
      if (byte < 128) return value;
    }
    throw RangeError();
  }
  while (at < bytes.length) {
    const key = Number(varint());
    const type = key % 8;
    if (key < 8 || !(type === 0 || type === 2 || FIXED[type])) throw RangeError();
    const value =
      type === 0
        ? varint()
        : type === 2
          ? content(take(Number(varint())), depth)
          : `0x${hex(take(FIXED[type]).toReversed())}`;
    lines.push(`${"  ".repeat(depth)}${(key - type) / 8}: ${value}`);
  }
  return lines.join("\n");
}

export const hex = (bytes, between = "") =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(between);

// A string, a message or bytes: the encoding does not say which.
function content(bytes, depth) {
  const text = new TextDecoder().decode(bytes);
  if (!/[\0-\x1f\ufffd]/.test(text)) return JSON.stringify(text);
  const nested = depth < DEEPEST && protobuf(bytes, depth + 1);
  return nested ? `{\n${nested}\n${"  ".repeat(depth)}}` : hex(bytes, " ");
}

// Returns nothing if the bytes are no message.
export function protobuf(bytes, depth = 0) {
  try {
    return fieldsOf(bytes, depth);
  } catch {
    return undefined;
  }
}
