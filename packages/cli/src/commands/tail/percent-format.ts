/**
 * Formats records for `tail --format` with a template that is compatible with kcat and rpk. To print one record per
 * line, end the template with `\n`.
 *
 *   %t topic  %p partition  %o offset  %k key  %v or %s value  %h headers (name=value,...)
 *   %T time in milliseconds  %D time as ISO 8601  %K length of the key  %S length of the value (-1 for null)
 *   %% percent sign  \n \t \r \0 \\ \xHH
 */
import type { ReadRecord } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol';
import { UsageError } from '../../host/world.ts';

type Piece = (topic: string, record: ReadRecord) => Uint8Array;

const NOTHING = new Uint8Array(0);
const COMMA = utf8Encode(',');
const EQUALS = utf8Encode('=');
const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  t: '\t',
  r: '\r',
  '0': '\0',
  '\\': '\\',
};

const text =
  (of: (topic: string, record: ReadRecord) => string | number): Piece =>
  (topic, record) =>
    utf8Encode(String(of(topic, record)));

const PIECES: Readonly<Record<string, Piece>> = {
  t: text((topic) => topic),
  p: text((_, { partition }) => partition),
  o: text((_, { offset }) => offset),
  k: (_, { key }) => key ?? NOTHING,
  v: (_, { value }) => value ?? NOTHING,
  s: (_, { value }) => value ?? NOTHING,
  h: (_, { headers }) =>
    Buffer.concat(
      headers.flatMap(({ key, value }, index) => [
        ...(index === 0 ? [] : [COMMA]),
        utf8Encode(key),
        EQUALS,
        value ?? NOTHING,
      ]),
    ),
  T: text((_, { timestampMs }) => timestampMs),
  D: text((_, { timestampMs }) => isoTime(timestampMs)),
  K: text((_, { key }) => key?.length ?? -1),
  S: text((_, { value }) => value?.length ?? -1),
};

/** `literal` converts the parts of the template that are not placeholders. */
export function percentFormat(
  format: string,
  literal: (bytes: Uint8Array) => Uint8Array,
): (topic: string, record: ReadRecord) => readonly Uint8Array[] {
  const constant = (bytes: Uint8Array): Piece => {
    const converted = literal(bytes);
    return () => converted;
  };
  const pieces = [...format.matchAll(/%(.)|%$|\\x([0-9A-Fa-f]{2})|\\(.)|[^%\\]+|\\$/gs)].map(
    ([whole, percent, hex, escape]): Piece => {
      if (hex !== undefined) return constant(Uint8Array.of(Number.parseInt(hex, 16)));
      if (escape !== undefined) return constant(utf8Encode(ESCAPES[escape] ?? whole));
      if (!whole.startsWith('%') || percent === '%') return constant(utf8Encode(percent ?? whole));
      const piece = percent === undefined ? undefined : PIECES[percent];
      if (piece === undefined)
        throw new UsageError(
          `--format: unknown placeholder ${whole}. Use one of ${Object.keys(PIECES)
            .map((letter) => `%${letter}`)
            .join(' ')} %%`,
        );
      return piece;
    },
  );
  return (topic, record) => pieces.map((piece) => piece(topic, record));
}

/** Returns "-" if the record has no timestamp, or one outside of the range of Date. */
export const isoTime = (timestampMs: number): string =>
  timestampMs < 0 || timestampMs > 8.64e15 ? '-' : new Date(timestampMs).toISOString();
