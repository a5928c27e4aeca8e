/**
 * Splits the input of `odradek produce` into lines of UTF-8 text. UTF-16 with a byte order mark is converted to UTF-8.
 * Any other input that is not UTF-8 is rejected with an error that contains the line number.
 */
import { isUtf8 } from 'node:buffer';
import {
  MARK_BYTES_MAX,
  encodingOf,
  isUnmarkedUtf16,
  looksLike,
} from '@odradek/node/text-encoding';
import { linesOf } from '../../records/lines.ts';

/**
 * A line ends with a line feed. Programs on Windows also write a carriage return before the line feed, and a byte order
 * mark at the start of the input. So if the input has a byte order mark, the carriage returns are removed. Otherwise
 * they are part of the text, unless `endsAtReturn` is set.
 */
export async function* textLinesOf(
  chunks: AsyncIterable<Uint8Array>,
  { endsAtReturn = false } = {},
): AsyncGenerator<readonly Uint8Array[], void, undefined> {
  let number = 0;
  let isMarked = false;
  const text = inUtf8(chunks, () => (isMarked = true));
  for await (const lines of linesOf(text, () => endsAtReturn || isMarked)) {
    const bad = lines.findIndex((line) => !isText(line));
    if (bad < 0) yield lines;
    else {
      yield lines.slice(0, bad);
      const line = lines[bad]!;
      throw new Error(
        `line ${number + bad + 1} of the input is not UTF-8. It looks like ${looksLike(line)}. Convert it first, for example with iconv, or send the bytes unchanged with --format bytes`,
      );
    }
    number += lines.length;
  }
}

async function* inUtf8(
  chunks: AsyncIterable<Uint8Array>,
  onMark: () => void,
): AsyncGenerator<Uint8Array, void, undefined> {
  let start: Uint8Array | undefined = new Uint8Array();
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const decoded = (bytes: Uint8Array): Uint8Array =>
    decoder === undefined ? bytes : Buffer.from(decoder.decode(bytes, { stream: true }));
  const begin = (bytes: Uint8Array): Uint8Array => {
    const { name, markBytes } = encodingOf(bytes);
    if (markBytes > 0) onMark();
    if (name !== 'utf-8') decoder = new TextDecoder(name, { fatal: true, ignoreBOM: true });
    return decoded(bytes.subarray(markBytes));
  };
  for await (const chunk of chunks) {
    if (start === undefined) yield decoded(chunk);
    else {
      start = Buffer.concat([start, chunk]);
      // Waits for more bytes only if the first one may start a byte order mark. So typed lines are sent immediately.
      if (start.length < MARK_BYTES_MAX && mayBeginMark(start[0])) continue;
      yield begin(start);
      start = undefined;
    }
  }
  if (start !== undefined && start.length > 0) yield begin(start);
  if (decoder !== undefined) yield Buffer.from(decoder.decode());
}

const mayBeginMark = (byte: number | undefined): boolean =>
  byte === undefined || byte === 0xef || byte >= 0xfe;

const isText = (line: Uint8Array): boolean =>
  isUtf8(line) && !(line.includes(0) && isUnmarkedUtf16(line));
