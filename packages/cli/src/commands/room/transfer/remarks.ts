/** Collects what may be wrong in a file that can be imported, such as digits that a spreadsheet has cut. */

const KINDS_MAX = 100;
const LINES_NAMED_MAX = 10;
const TEXT_LENGTH_MAX = 400;

interface Remark {
  readonly text: string;
  readonly lines: number[];
  lastLine: number;
  count: number;
}

export class Remarks {
  /** The line that is being read. */
  line: number = 0;
  readonly #byKind = new Map<string, Remark>();
  #firstLeftOut: number | undefined;

  /** Remarks of one kind about one field become one message, with the text of the first and the lines of the others. */
  add(kind: string, field: string, text: string | (() => string), line: number = this.line): void {
    const name = `${kind} ${field}`;
    const remark = this.#byKind.get(name);
    if (remark === undefined) {
      const own = typeof text === 'string' ? text : text();
      const whole = (field === '' ? own : `${field}: ${own}`).slice(0, TEXT_LENGTH_MAX);
      if (this.#byKind.size === KINDS_MAX) this.#firstLeftOut ??= line;
      else this.#byKind.set(name, { text: whole, lines: [line], lastLine: line, count: 1 });
    } else if (remark.lastLine !== line) {
      remark.lastLine = line;
      if (++remark.count <= LINES_NAMED_MAX) remark.lines.push(line);
    }
  }

  /** Returns the messages, and forgets them. */
  take(): string[] {
    const messages = Array.from(this.#byKind.values(), ({ text, lines, count }) => {
      const [first, ...others] = lines;
      const more = count > lines.length ? ` and ${count - lines.length} more` : '';
      const also = ` (also in line${others.length > 1 ? 's' : ''} ${others.join(', ')}${more})`;
      return `warning: line ${first}: ${text}${others.length > 0 ? also : ''}`;
    });
    if (this.#firstLeftOut !== undefined)
      messages.push(`warning: more warnings are left out, from line ${this.#firstLeftOut} on`);
    this.#byKind.clear();
    this.#firstLeftOut = undefined;
    return messages;
  }
}
