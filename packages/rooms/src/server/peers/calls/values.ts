/** Copies data between servers: the length of a JSON text, the text, and the bytes that it refers to. */
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { LogRecord } from '../../log/log-record.ts';
import { OnlyAtCaller } from './api.ts';

const DEPTH_MAX = 200;
const CAUSES_MAX = 8;
const LENGTH_BYTES = 4;
// oxlint-disable-next-line no-restricted-globals -- it copies the dates in an app's users, and reads no clock
const DATE = Date;

/** By a name that all versions agree on. A class comes before those that it extends. */
export type ErrorClasses = Readonly<Record<string, abstract new (...args: never[]) => Error>>;

/** Each array begins with a tag. */
type Packed = string | number | boolean | null | Packed[] | { [name: string]: Packed };

const mapFields = <A, B>(object: Record<string, A>, map: (field: A) => B): Record<string, B> =>
  Object.fromEntries(Object.entries(object).map(([name, field]) => [name, map(field)]));

const isPlainField = (field: PropertyDescriptor): boolean =>
  field.enumerable === true && 'value' in field;

const hasOnlyData = (object: object): boolean =>
  Reflect.ownKeys(object).every(
    (key) => typeof key === 'string' && isPlainField(Object.getOwnPropertyDescriptor(object, key)!),
  );

class Packer {
  readonly blobs: Uint8Array[] = [];
  blobBytes = 0;
  readonly #errors: ErrorClasses;
  #errorCount = 0;

  constructor(errors: ErrorClasses) {
    this.#errors = errors;
  }

  pack(value: unknown, depth: number): Packed {
    if (value === null || typeof value === 'string' || typeof value === 'boolean') return value;
    if (typeof value === 'number') return Number.isFinite(value) ? value : ['number', `${value}`];
    if (typeof value === 'bigint') return ['bigint', `${value}`];
    if (value === undefined) return ['undefined'];
    if (depth > DEPTH_MAX) throw new OnlyAtCaller('a value is circular or too deep');
    const inner = (part: unknown): Packed => this.pack(part, depth + 1);
    if (value instanceof Uint8Array) {
      this.blobs.push(value);
      return ['bytes', this.blobBytes, (this.blobBytes += value.length)];
    }
    if (value instanceof Error) return this.#packError(value, depth);
    if (value instanceof LogRecord) {
      const { offset, timestampMs, author, key, headers, writer } = value;
      const plain = headers.map((header) => ({ key: header.key, value: header.value }));
      return inner({
        offset,
        timestampMs,
        author,
        key,
        writer,
        value: value.value,
        headers: plain,
      });
    }
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Array.prototype) return ['list', ...Array.from(value as [], inner)];
    if (prototype === Set.prototype) return ['set', ...Array.from(value as [], inner)];
    if (prototype === Map.prototype) return ['map', ...Array.from(value as [], inner)];
    if (prototype === DATE.prototype) return ['date', inner(Number(value))];
    if ((prototype !== Object.prototype && prototype !== null) || !hasOnlyData(value))
      throw new OnlyAtCaller('a value has a function, or is an instance of a class');
    const fields = mapFields(value as Record<string, unknown>, inner);
    return prototype === null ? ['bare', fields] : fields;
  }

  /** It leaves out the fields that cannot be copied, such as a driver's socket. */
  #packError(error: Error, depth: number): Packed {
    const { name, message, stack, cause } = error;
    const kind = Object.keys(this.#errors).find((it) => error instanceof this.#errors[it]!);
    const all = ++this.#errorCount > CAUSES_MAX ? {} : { ...error, cause };
    const fields = mapFields<unknown, Packed>({ ...all, name, message, stack }, (field) => {
      try {
        return this.pack(field, depth + 1);
      } catch {
        return ['undefined'];
      }
    });
    return ['error', kind ?? '', fields];
  }
}

/** Throws `OnlyAtCaller` if a copy would behave differently. A `LogRecord` becomes a `RoomRecord` with its `writer`. */
export function encodeValue(value: unknown, errors: ErrorClasses): Uint8Array {
  const packer = new Packer(errors);
  const text = utf8Encode(JSON.stringify(packer.pack(value, 0)));
  const bytes = new Uint8Array(LENGTH_BYTES + text.length + packer.blobBytes);
  new DataView(bytes.buffer).setUint32(0, text.length);
  let at = LENGTH_BYTES;
  for (const part of [text, ...packer.blobs]) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export function decodeValue(bytes: Uint8Array, errors: ErrorClasses): unknown {
  const textEnd = LENGTH_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
  const unpack = (packed: Packed): unknown => {
    if (typeof packed !== 'object' || packed === null) return packed;
    if (!Array.isArray(packed)) return mapFields(packed, unpack);
    const parts = packed.slice(1).map(unpack);
    const [first, second] = parts;
    switch (packed[0]) {
      case 'undefined':
        return undefined;
      case 'number':
        return Number(first);
      case 'bigint':
        return BigInt(first as string);
      case 'bytes':
        return new Uint8Array(
          bytes.subarray(textEnd + (first as number), textEnd + (second as number)),
        );
      case 'list':
        return parts;
      case 'set':
        return new Set(parts);
      case 'map':
        return new Map(parts as [unknown, unknown][]);
      case 'date':
        return new DATE(first as number);
      case 'bare':
        return Object.setPrototypeOf(first, null);
      case 'error':
        return errorOf(errors[first as string] ?? Error, second as Error);
      default:
        throw new RangeError('a peer has sent a value of an unknown kind');
    }
  };
  return unpack(JSON.parse(utf8Decode(bytes, LENGTH_BYTES, textEnd)) as Packed);
}

function errorOf(kind: ErrorClasses[string], { message, cause, ...fields }: Error): Error {
  const options = cause === undefined ? undefined : { cause };
  return Object.assign(Reflect.construct(Error, [message, options], kind) as Error, fields);
}
