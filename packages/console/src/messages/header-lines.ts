/** Converts the headers of a record to lines of text that a user can edit, and converts the lines back to headers. */
import type { ReadRecord } from '@odradek/client';
import { formatBytes } from '../look/figures.ts';
import { asText } from './decoding.ts';

type Header = ReadRecord['headers'][number];

export const linesOf = (headers: readonly Header[]): string => headers.map(lineOf).join('\n');

/** Headers whose line is unchanged keep their original bytes, which may not be text. */
export function headersOf(lines: string, originals: readonly Header[]): readonly Header[] {
  // A key may contain a line break, so compare the whole text first.
  if (lines === linesOf(originals)) return originals;
  const left = [...originals];
  return lines
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => {
      const unchanged = left.findIndex((header) => lineOf(header) === line);
      return unchanged < 0 ? parse(line) : left.splice(unchanged, 1)[0]!;
    });
}

/** A line without "=" is a header whose value is null. */
function lineOf({ key, value }: Header): string {
  if (value === null) return key;
  const text = asText(value);
  const isEditable = text !== undefined && !/[\r\n]/.test(text);
  return `${key}=${isEditable ? text : `(${formatBytes(value.length)}, sent unchanged)`}`;
}

function parse(line: string): Header {
  const at = line.indexOf('=');
  return at < 0
    ? { key: line.trim(), value: null }
    : { key: line.slice(0, at).trim(), value: new TextEncoder().encode(line.slice(at + 1)) };
}
