/** Turns any value into a short line, at a cost that does not grow with the value. */
import { utf8Decode } from '@odradek/protocol/utf8';

const TEXT_MAX = 200;
const ITEMS_MAX = 3;
const FIELDS_MAX = 16;
const DEPTH_MAX = 5;
const LINE_MAX = 1000;
const SECRET_FIELDS = new Set(['token', 'proof', 'origin']);
const TOKENS_MAX = 8;
/** The error of a connection quotes its address. */
const QUERIES = /(:\/\/[^\s"?]*\?)[^\s"]+/g;

export class Text {
  /** The latest ones. The reason of a refusal can quote one. */
  #tokens: string[] = [];

  line(words: string, fields: object = {}): string {
    const line = `${this.#hidden(words, LINE_MAX)} ${this.#fields(fields, 0)}`.trimEnd();
    // Other users' text must not steer a terminal, or pass for a line of the log.
    return this.#hidden(line.replace(QUERIES, '$1(hidden)'), LINE_MAX).replace(
      /\p{Cc}/gu,
      '\ufffd',
    );
  }

  #fields(object: object, depth: number): string {
    return Object.entries(object)
      .filter(([, value]) => value !== undefined)
      .slice(0, FIELDS_MAX)
      .map(([name, value]) => {
        if (name === 'token' && typeof value === 'string' && value && !this.#tokens.includes(value))
          this.#tokens = [value, ...this.#tokens].slice(0, TOKENS_MAX);
        return `${name}=${SECRET_FIELDS.has(name) ? '(hidden)' : this.#value(value, depth + 1)}`;
      })
      .join(' ');
  }

  #value(value: unknown, depth: number): string {
    if (typeof value === 'string') return `"${this.#hidden(value, TEXT_MAX)}"`;
    if (typeof value !== 'object' || value === null) return String(value);
    if (value instanceof Uint8Array) {
      const text = this.#hidden(utf8Decode(value.subarray(0, this.#reach(4 * TEXT_MAX))), TEXT_MAX);
      const size = `(${value.length} bytes)`;
      if (/[\p{Cc}\ufffd]/u.test(text)) return size;
      return value.length > TEXT_MAX ? text + size : text;
    }
    if (depth > DEPTH_MAX) return '…';
    if (!Array.isArray(value)) return `{${this.#fields(value, depth)}}`;
    const items = value.slice(0, ITEMS_MAX).map((each) => this.#value(each, depth + 1));
    if (value.length > ITEMS_MAX) items.push(`and ${value.length - ITEMS_MAX} more`);
    return `[${items.join(', ')}]`;
  }

  /** How much must be read to find a token that begins within `length`. */
  #reach(length: number): number {
    return length + 1 + Math.max(0, ...this.#tokens.map((token) => token.length));
  }

  /** Cuts a text at its first token, or at `length`. */
  #hidden(text: string, length: number): string {
    const start = text.slice(0, this.#reach(length));
    // A short token, such as a user's name in development, would match ordinary words.
    const places = this.#tokens.map((token) => (token.length < 8 ? -1 : start.indexOf(token)));
    const at = Math.min(...places.filter((place) => place >= 0));
    if (at < length) return `${text.slice(0, at)}(hidden)`;
    return text.length > length ? `${text.slice(0, length)}…` : text;
  }
}
