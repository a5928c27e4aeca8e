/**
 * Generates random message bodies for tests from the message declarations, so new APIs and versions need no test data
 * of their own. Fields that do not exist in the requested version get their default values, just as they do in the
 * decoder. A body that is encoded and decoded again can therefore be compared with the original.
 */
import { uuidFromBytes } from '../bytes/uuid.ts';
import { defaultOf } from '../schema/defaults.ts';
import type { Field, Kind, ScalarType, Shape } from '../schema/fields.ts';
import { isFlexible, type Message } from '../schema/message.ts';
import type { Randomness } from './seeded.ts';

export function arbitraryBody(message: Message, version: number, randomness: Randomness): unknown {
  return structOf(
    message.shape(),
    { version, isFlexible: isFlexible(message.info, version) },
    randomness,
  );
}

interface Encoding {
  readonly version: number;
  readonly isFlexible: boolean;
}

function structOf(
  shape: Shape,
  encoding: Encoding,
  randomness: Randomness,
): Record<string, unknown> {
  const body: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(shape)) {
    body[name] = isSent(field, encoding) ? fieldOf(field, encoding, randomness) : defaultOf(field);
  }
  return body;
}

function isSent({ options }: Field, { version, isFlexible: flexible }: Encoding): boolean {
  if (options.tag !== undefined && !flexible) return false;
  return version >= (options.since ?? 0) && version <= (options.until ?? Infinity);
}

function fieldOf(field: Field, encoding: Encoding, randomness: Randomness): unknown {
  const { nullable } = field.options;
  const mayBeNull = nullable === true || (nullable !== undefined && encoding.version >= nullable);
  if (mayBeNull && randomness.oneIn(4)) return null;
  if (field.options.tag !== undefined && randomness.oneIn(3)) return defaultOf(field);
  return valueOf(field.kind, encoding, randomness);
}

function valueOf(kind: Kind, encoding: Encoding, randomness: Randomness): unknown {
  switch (kind.type) {
    case 'array':
      return Array.from({ length: randomness.below(4) }, () =>
        valueOf(kind.element, encoding, randomness),
      );
    case 'struct':
      return structOf(kind.shape, encoding, randomness);
    default:
      return scalarOf(kind.type, randomness);
  }
}

/** The limits of each range occur often, because errors in encodings usually occur there. */
function scalarOf(type: ScalarType, randomness: Randomness): unknown {
  switch (type) {
    case 'boolean':
      return randomness.oneIn(2);
    case 'int8':
      return integer(8, randomness);
    case 'int16':
      return integer(16, randomness);
    case 'int32':
      return integer(32, randomness);
    case 'uint16':
      return randomness.pick([0, 1, 0x7fff, 0x8000, 0xffff, randomness.below(0x10000)]);
    case 'uint32':
      return randomness.pick([0, 1, 0x7fffffff, 0x80000000, 0xffffffff, randomness.uint32()]);
    case 'int64':
      return int64(randomness);
    case 'float64':
      return randomness.pick([0, 0.5, -1e300, 5e-324, Infinity, randomness.uint32() / 7]);
    case 'uuid':
      return uuidFromBytes(bytesOf(16, randomness));
    case 'string':
      return text(randomness);
    case 'bytes':
    case 'records':
      // Some values are long enough to be referenced instead of copied.
      return bytesOf(
        randomness.oneIn(16) ? 1000 + randomness.below(100) : randomness.below(40),
        randomness,
      );
  }
}

function integer(bits: number, randomness: Randomness): number {
  const end = 2 ** (bits - 1);
  return randomness.pick([0, 1, -1, end - 1, -end, randomness.below(2 * end) - end]);
}

function int64(randomness: Randomness): number {
  const large = (randomness.uint32() & 0x1fffff) * 2 ** 32 + randomness.uint32();
  return randomness.pick([
    0,
    1,
    -1,
    2 ** 31,
    2 ** 32 - 1,
    2 ** 53 - 1,
    1 - 2 ** 53,
    2 ** 63,
    -(2 ** 63),
    large,
    -large,
  ]);
}

function text(randomness: Randomness): string {
  const alphabet = randomness.pick([
    'abcdefghijklmnopqrstuvwxyz0123456789-_.',
    'aé߿ࠀ€￿',
    'x😀𝄞\u{10ffff}',
  ]);
  const points = [...alphabet];
  // From 127 bytes on, the length has two bytes in compact encodings.
  const length = randomness.oneIn(20) ? 120 + randomness.below(20) : randomness.below(12);
  return Array.from({ length }, () => randomness.pick(points)).join('');
}

function bytesOf(length: number, randomness: Randomness): Uint8Array {
  return Uint8Array.from({ length }, () => randomness.below(256));
}
