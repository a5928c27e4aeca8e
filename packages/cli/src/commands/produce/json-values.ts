/**
 * Finds the JSON values in lines of text. Each value is returned as text, with the number of the line on which the
 * value begins. The input has one of these layouts:
 *
 * - one value per line, as `odradek tail --json` prints them
 * - values that extend over several lines
 * - one JSON array that contains all values, on one line or on several lines
 */
export interface JsonText {
  readonly text: string;
  readonly line: number;
}

/** A larger value is too large for a record. */
const VALUE_LENGTH_MAX = 64 * 1024 * 1024;

export class JsonValues {
  #line = 0;
  /** The text of the current value. */
  #text = '';
  #firstLine = 0;
  #depth = 0;
  /** The line where the list of values begins. Undefined outside a list. */
  #listLine: number | undefined;

  /**
   * Appends the complete values to `found`. Throws an Error if the text cannot be JSON. `found` then contains the
   * values in front of the error.
   */
  add(line: string, found: JsonText[]): void {
    this.#line += 1;
    // Fast path: most input has one object per line.
    if (this.#text === '' && /^\s*\{/.test(line) && isWhole(line)) {
      found.push({ text: line.replace(/,\s*$/, ''), line: this.#line });
      return;
    }
    for (let at = 0; at < line.length;) at = this.#step(line, at, found);
    if (this.#depth === 0) this.#end(found);
    else this.#text += '\n';
    this.#limit();
  }

  /** The input has ended. Throws an Error if a value or the list is incomplete. */
  end(): void {
    if (this.#depth > 0)
      throw new Error(`line ${this.#firstLine} of the input is not JSON: the value has no end`);
    if (this.#listLine !== undefined)
      throw new Error(`line ${this.#listLine} of the input is not JSON: the list has no end`);
  }

  #limit(): void {
    if (this.#text.length > VALUE_LENGTH_MAX)
      throw new Error(
        `line ${this.#firstLine} of the input starts a value that is too large or has no end`,
      );
  }

  /** Processes the token at a position, and returns the next position. */
  #step(line: string, at: number, found: JsonText[]): number {
    const char = line[at]!;
    if (char === '"') return this.#string(line, at, found);
    if (this.#depth === 0) {
      if (/[\s,]/.test(char)) return this.#end(found, at + 1);
      if (char === '[' && this.#listLine === undefined && this.#text === '') {
        this.#listLine = this.#line;
        return at + 1;
      }
      if (char === ']' && this.#listLine !== undefined) {
        this.#listLine = undefined;
        return this.#end(found, at + 1);
      }
    }
    this.#take(char);
    if (char === '{' || char === '[') this.#depth += 1;
    if (char === '}' || char === ']') {
      this.#depth -= 1;
      if (this.#depth <= 0) return this.#end(found, at + 1);
    }
    return at + 1;
  }

  #string(line: string, at: number, found: JsonText[]): number {
    const text = stringAt(line, at);
    if (text === undefined)
      throw new Error(`line ${this.#line} of the input is not JSON: a string has no end`);
    this.#take(text);
    return this.#depth === 0 ? this.#end(found, at + text.length) : at + text.length;
  }

  #take(text: string): void {
    if (this.#text === '') this.#firstLine = this.#line;
    this.#text += text;
  }

  #end(found: JsonText[], next = 0): number {
    if (this.#text !== '') found.push({ text: this.#text, line: this.#firstLine });
    this.#text = '';
    this.#depth = 0;
    return next;
  }
}

function stringAt(line: string, at: number): string | undefined {
  const string = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
  string.lastIndex = at;
  return string.exec(line)?.[0];
}

function isWhole(line: string): boolean {
  try {
    JSON.parse(line.replace(/,\s*$/, ''));
    return true;
  } catch {
    return false;
  }
}
