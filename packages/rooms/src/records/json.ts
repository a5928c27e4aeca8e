/** Measures JSON without parsing it, so that what is too deep or too costly need not be parsed. */
import { isUtf8 } from '@odradek/protocol/utf8';

const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

export interface JsonShape {
  readonly depth: number;
  /** About how many values it has, at all levels. */
  readonly values: number;
  /** Of all objects. A name that is repeated counts each time. */
  readonly fields: number;
}

/** The result means something only for valid JSON. */
export function shapeOf(bytes: Uint8Array): JsonShape {
  let depth = 0;
  let values = 1;
  let fields = 0;
  for (let at = 0, level = 0; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === QUOTE) {
      for (at++; at < bytes.length && bytes[at] !== QUOTE; at++) if (bytes[at] === BACKSLASH) at++;
    } else if (byte === COLON) fields++;
    else if (byte === COMMA) values++;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) level--;
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      values++;
      if (++level > depth) depth = level;
    }
  }
  return { depth, values, fields };
}

/** What other readers would fail on, although JavaScript parses it. */
export function problemOfJson(bytes: Uint8Array, depthMax: number): string | undefined {
  // One simple pass shows that most values are ASCII, and have too few brackets to be deep.
  let allBits = 0;
  let brackets = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!;
    allBits |= byte;
    if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) brackets++;
  }
  if (allBits >= 0x80 && !isUtf8(bytes)) return 'the value is not UTF-8';
  return brackets > depthMax && shapeOf(bytes).depth > depthMax
    ? `JSON may be nested ${depthMax} levels deep (limits.jsonDepth)`
    : undefined;
}

/** The fields of all objects in a result of `JSON.parse`. Fewer than in its shape mean that a name was repeated. */
export function countFields(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  const isArray = Array.isArray(value);
  let count = 0;
  for (const inner of isArray ? value : Object.values(value))
    count += countFields(inner) + (isArray ? 0 : 1);
  return count;
}

/** Copies the objects and arrays in a result of `JSON.parse`, which takes less time than parsing the text again. */
export function copyOfJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyOfJson);
  // Spreading keeps a field named `__proto__` an ordinary one.
  const copy: Record<string, unknown> = { ...value };
  for (const name of Object.keys(copy))
    if (typeof copy[name] === 'object') copy[name] = copyOfJson(copy[name]);
  return copy;
}
