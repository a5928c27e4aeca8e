/**
 * Keeps the text of others from controlling the user's terminal. Records, names and the messages of servers can contain
 * any character. So commands do not escape them one by one: the output itself escapes everything that it sends to a
 * terminal, except the sequences that the command has marked as its own. Files and pipes get the exact bytes.
 */
import { isUtf8 } from 'node:buffer';
import type { Output } from '../host/world.ts';

/** Control characters except tab and line feed, and characters that change the direction or the line of the text. */
const UNSAFE = /(?![\t\n])[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

/** Surrounds the command's own sequences. It is random and never printed, so no other text can contain it. */
let mark: string | undefined;

/** Marks a sequence that the terminal is to obey, such as a colour. Use it only for output to a terminal. */
export function control(sequence: string): string {
  mark ??= crypto.randomUUID();
  return `${mark}${sequence}${mark}`;
}

/** Marks the colours in a text that has no other escape sequences. */
export const withOwnColors = (text: string): string => text.replace(/\u001b\[\d+m/g, control);

/**
 * Writes a character below the space as ^X, and other unsafe ones as \uXXXX. JSON has none of the first kind, so it
 * keeps its meaning.
 */
export const visible = (text: string): string =>
  text.replace(UNSAFE, (character) => {
    const code = character.charCodeAt(0);
    return code < 0x20
      ? `^${String.fromCharCode(code ^ 0x40)}`
      : `\\u${code.toString(16).padStart(4, '0')}`;
  });

export function guarded(output: Output): Output {
  if (!output.isTerminal) return output;
  return {
    isTerminal: true,
    get columns() {
      return output.columns;
    },
    get rows() {
      return output.rows;
    },
    write: (chunk) => output.write(shown(typeof chunk === 'string' ? chunk : textOf(chunk))),
  };
}

function shown(text: string): string {
  const parts = mark === undefined ? [text] : text.split(mark);
  const isOwn = (at: number): boolean => at % 2 === 1 && at < parts.length - 1;
  return parts.map((part, at) => (isOwn(at) ? part : visible(part))).join('');
}

/** A character of UTF-8 with several bytes, or a single byte above ASCII, in text with one character for each byte. */
const HIGH_BYTES =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

/** Writes bytes that are not UTF-8 as \xHH, because some terminals take a single byte such as 0x9b for a control. */
function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  const bytes = Buffer.from(buffer, byteOffset, length);
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString('latin1').replace(HIGH_BYTES, (found) => {
    const character = Buffer.from(found, 'latin1');
    return isUtf8(character)
      ? character.toString()
      : character.toString('hex').replace(/../g, '\\x$&');
  });
}
