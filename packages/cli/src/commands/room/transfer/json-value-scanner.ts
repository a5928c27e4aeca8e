/** Finds the end of one JSON value in pieces of text, and measures it, so that one that is too costly is never parsed. */

const [LINE_FEED, QUOTE, COMMA, COLON, BACKSLASH] = [0x0a, 0x22, 0x2c, 0x3a, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];
/** A longer value is too large for a record, however it is written. */
const LENGTH_MAX = 64 * 1024 * 1024;
const END_OF_WORD = /[\s,\]}]/g;

export interface JsonLimits {
  readonly depth: number;
  /** Of the values within a value, at all levels. Each takes far more memory than its text. */
  readonly values: number;
  /** The message for a value that is too deep. */
  readonly tooDeep: string;
}

export const TOO_LARGE = 'the value is too large for a record';

export class JsonValueScanner {
  /** Empty if it has a problem. */
  text: string = '';
  problem: string | undefined;
  /** The fields of all its objects, and of the outermost one. A name that is repeated counts each time. */
  fields: number = 0;
  ownFields: number = 0;
  readonly firstLine: number;
  line: number;
  readonly #limits: JsonLimits;
  /** Whether it is a number, `true` or the like, which ends with the input, too. */
  readonly isWord: boolean;
  #depth = 0;
  #values = 0;
  #place: 'outside' | 'in string' | 'behind backslash' = 'outside';

  constructor(firstCharacter: string, line: number, limits: JsonLimits) {
    this.isWord = !'"[{'.includes(firstCharacter);
    this.firstLine = line;
    this.line = line;
    this.#limits = limits;
  }

  /** Returns the position behind the value, or -1 if it goes on in the next piece. */
  scan(piece: string, from: number): number {
    const end = this.isWord ? this.#endOfWord(piece, from) : this.#endOfOther(piece, from);
    if (this.#values > this.#limits.values || this.text.length > LENGTH_MAX)
      this.problem ??= TOO_LARGE;
    if (this.problem === undefined) this.text += piece.slice(from, end < 0 ? undefined : end);
    else this.text = '';
    return end;
  }

  #endOfWord(piece: string, from: number): number {
    const hasBegun = this.text !== '' || this.problem !== undefined;
    END_OF_WORD.lastIndex = hasBegun ? from : from + 1;
    return END_OF_WORD.exec(piece)?.index ?? -1;
  }

  #endOfOther(piece: string, from: number): number {
    for (let at = from; at < piece.length; at++) {
      const code = piece.charCodeAt(at);
      if (this.#place !== 'outside') {
        if (code === LINE_FEED)
          throw new Error(`line ${this.line} of the input is not JSON: a string has no end`);
        if (this.#place === 'behind backslash') this.#place = 'in string';
        else if (code === BACKSLASH) this.#place = 'behind backslash';
        else if (code === QUOTE) {
          this.#place = 'outside';
          if (this.#depth === 0) return at + 1;
        }
      } else if (code === QUOTE) this.#place = 'in string';
      else if (code === COMMA) this.#values++;
      else if (code === LINE_FEED) this.line++;
      else if (code === COLON) {
        this.fields++;
        if (this.#depth === 1) this.ownFields++;
      } else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
        this.#values++;
        if (++this.#depth > this.#limits.depth) this.problem ??= this.#limits.tooDeep;
      } else if ((code === CLOSE_ARRAY || code === CLOSE_OBJECT) && --this.#depth === 0)
        return at + 1;
    }
    return -1;
  }
}
