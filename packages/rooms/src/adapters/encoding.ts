/** Keys and values of a `RoomStorage` as text, for databases that cannot keep objects. Devices keep this across versions. */
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/base64';
import type { StorageKey } from '../client/storage/storage.ts';

const hex = (number: number, digits: number): string => number.toString(16).padStart(digits, '0');

/**
 * Returns printable ASCII without spaces, which sorts as the keys of one table do. A database would sort the keys
 * themselves by their UTF-8, and JavaScript sorts by UTF-16.
 */
export function encodeKey(key: StorageKey): string {
  if (typeof key === 'string')
    return `s${key.replace(/[^#-}]/g, (unit) => (unit < '#' ? '!' : '~') + hex(unit.charCodeAt(0), 4))}`;
  const bits = new DataView(new ArrayBuffer(8));
  bits.setFloat64(0, Math.abs(key));
  const halves = [0, 4].map((at) => hex((bits.getUint32(at) ^ (key < 0 ? -1 : 0)) >>> 0, 8));
  return (key < 0 ? 'm' : 'p') + halves.join('');
}

/**
 * Returns one line of JSON, in which a string that begins with `~` stands for what JSON lacks.
 *
 * @throws TypeError when the value has an instance of a class other than Uint8Array
 */
export const encodeValue = (value: unknown): string => JSON.stringify(value, tagged);

/** Reverses `encodeValue`. Throws if the text is damaged. */
export const decodeValue = (text: string): unknown => untagged(JSON.parse(text));

function tagged(this: Record<string, unknown>, name: string): unknown {
  // The second argument has been through `toJSON`, which a Buffer has.
  const value = this[name];
  if (value === undefined) return '~u';
  if (value instanceof Uint8Array) return `~b${bytesToBase64(value)}`;
  if (typeof value === 'string') return value.startsWith('~') ? `~s${value}` : value;
  if (typeof value === 'number') return Number.isFinite(value) ? value : `~n${value}`;
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  if (['Object', 'Array', 'Boolean', 'Null'].includes(kind)) return value;
  throw new TypeError(`a storage cannot keep a ${kind}`);
}

/** A reviver of `JSON.parse` would drop the properties that are undefined. */
function untagged(value: unknown): unknown {
  if (typeof value === 'object' && value !== null)
    for (const [name, each] of Object.entries(value))
      (value as Record<string, unknown>)[name] = untagged(each);
  if (typeof value !== 'string' || !value.startsWith('~')) return value;
  const [tag, text] = [value[1], value.slice(2)];
  if (tag === 'u') return undefined;
  if (tag === 's') return text;
  if (tag === 'n') return Number(text);
  const bytes = tag === 'b' ? base64ToBytes(text) : undefined;
  if (bytes === undefined) throw new SyntaxError('a stored value is damaged');
  return bytes;
}
