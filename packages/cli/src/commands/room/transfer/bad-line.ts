import { inspect } from 'node:util';

/** One line of a file cannot be imported. The lines behind it can still be checked. */
export class BadLine extends Error {
  override readonly name = 'BadLine';
}

const QUOTED_LENGTH_MAX = 60;

/** A user's text in a message. */
export const quoted = (text: string): string =>
  JSON.stringify(text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text);

/** Returns the text. JSON can spell half of a surrogate pair, which UTF-8 would turn into U+FFFD. */
export function wholeCharacters(field: string, text: string): string {
  if (/\p{Cs}/u.test(text)) throw new BadLine(`${field}: ${quoted(text)} has half a character`);
  return text;
}

/** A value in a message. */
export const shown = (value: unknown): string =>
  inspect(value, { breakLength: Infinity }).slice(0, 100);
