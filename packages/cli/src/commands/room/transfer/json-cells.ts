/** Decides about a cell whose text is JSON, if its field takes both the text and what it spells, as `z.json()` does. */
import { isDeepStrictEqual } from 'node:util';
import { BadLine, quoted } from './bad-line.ts';
import type { Fallbacks } from './fallbacks.ts';
import { jsonIn, type ReadingContext } from './readings.ts';
import { Remarks } from './remarks.ts';

const OBJECT_OR_LIST = /^\s*(\{.*\}|\[.*\])\s*$/s;
const OTHER_JSON = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?|".*")$/s;
/** A field that keeps all of these is meant for any JSON. */
const SAMPLES: readonly unknown[] = ['text', 1, [1, 'text'], { a: [null] }];

type Row = Record<string, unknown>;

export class JsonCells {
  readonly #fallbacks: Fallbacks;
  readonly #context: ReadingContext;
  readonly #takesAnyJson = new Map<string, boolean>();

  constructor(fallbacks: Fallbacks, context: ReadingContext) {
    this.#fallbacks = fallbacks;
    this.#context = context;
  }

  /**
   * Takes a row that the schema accepts, in which this field has kept the text of its cell, and returns the field's value. A
   * number in a column of `jsonb` looks like one in a column of text, so only an object or a list is parsed. Throws `BadLine`.
   */
  async valueIn(row: Row, name: string, text: string): Promise<unknown> {
    if (OBJECT_OR_LIST.test(text)) {
      const isForJson = await this.#isForJson(row, name);
      const [json] = isForJson ? jsonIn(text, name, this.#context) : this.#quietJsonIn(text);
      if (json === undefined || !(await this.#keeps(row, name, json))) return text;
      if (isForJson) return json;
      if (!(await this.#keeps(row, name, text))) return text;
    } else if (!OTHER_JSON.test(text) || !(await this.#isForJson(row, name))) return text;
    this.#context.remarks.add(
      'json',
      name,
      `${quoted(text)} stays text, though the field also takes it as JSON. If it is JSON, import a file of JSON instead, such as row_to_json writes`,
    );
    return text;
  }

  /** For a cell that stays text in any case, so that what its JSON would lose does not matter. */
  #quietJsonIn(text: string): unknown[] {
    try {
      return jsonIn(text, '', { ...this.#context, remarks: new Remarks() });
    } catch (error) {
      if (error instanceof BadLine) return [];
      throw error;
    }
  }

  async #isForJson(row: Row, name: string): Promise<boolean> {
    if (!this.#takesAnyJson.has(name)) {
      const kept = await Promise.all(SAMPLES.map((sample) => this.#keeps(row, name, sample)));
      this.#takesAnyJson.set(name, !kept.includes(false));
    }
    return this.#takesAnyJson.get(name)!;
  }

  async #keeps(row: Row, name: string, value: unknown): Promise<boolean> {
    const output = await this.#fallbacks.outputWith(row, [name], value);
    return isDeepStrictEqual(output?.value, value);
  }
}
