/** Compares the headers of a message with the arguments of the bindings of a headers exchange. */
import { bytesToBase64 } from '@odradek/protocol/sasl';
import type { Steps } from '../steps.ts';
import { ByteWriter } from '../values/bytes.ts';
import { numberIn, textIn, type Table, type Value } from '../values/value.ts';
import { encodeValue } from '../values/write-value.ts';

/** Equal values have the same form. Clients choose the type of a number by its size, so that type does not count. */
type Comparable = number | string;

export interface WantedHeaders {
  readonly needsAll: boolean;
  /** Null matches every value. */
  readonly values: ReadonlyMap<string, Comparable | null>;
  /** The cost of one comparison with a message. */
  readonly steps: number;
}

const STEPS_PER_HEADER = 8;
const CHARACTERS_PER_STEP = 32;

/** The argument `x-match` is all, any, all-with-x or any-with-x. */
export function wantedHeadersOf(table: Table): WantedHeaders {
  const mode = textIn(table.get('x-match')) ?? 'all';
  const values = new Map<string, Comparable | null>();
  const writer = new ByteWriter();
  let steps = 0;
  for (const [name, value] of table) {
    if (name === 'x-match' || (name.startsWith('x-') && !mode.endsWith('-with-x'))) continue;
    const form = value === null ? null : comparable(value, writer);
    values.set(name, form);
    steps += STEPS_PER_HEADER + (name.length + String(form).length) / CHARACTERS_PER_STEP;
  }
  return { needsAll: !mode.startsWith('any'), values, steps };
}

/** Converts each header of a message at most once, however many bindings name it. */
export class MessageHeaders {
  readonly #headers: Table;
  readonly #forms = new Map<string, Comparable>();
  readonly #writer = new ByteWriter();

  constructor(headers: Table) {
    this.#headers = headers;
  }

  match(wanted: WantedHeaders, steps: Steps): boolean {
    steps.take(wanted.steps);
    for (const [name, form] of wanted.values) {
      const isMet = this.#headers.has(name) && (form === null || form === this.#formOf(name));
      if (isMet !== wanted.needsAll) return isMet;
    }
    return wanted.needsAll;
  }

  #formOf(name: string): Comparable {
    const form = this.#forms.get(name) ?? comparable(this.#headers.get(name)!, this.#writer);
    this.#forms.set(name, form);
    return form;
  }
}

/** No text in Base64 begins with a quotation mark. */
const comparable = (value: Value, writer: ByteWriter): Comparable =>
  typeof value === 'string'
    ? `"${value}`
    : (numberIn(value) ?? bytesToBase64(encodeValue(value, writer)));
