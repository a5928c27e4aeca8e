/** Converts between the rows of a table and the values of its records, so that a row does not change on the way. */
import type { Message, OutgoingMessage, Topic } from '@odradek/client';
import { SchemaMismatch } from '@odradek/client/errors';
import { isSameValue } from '@odradek/client/same-value';
import { serdes } from '@odradek/client/serdes';
import { editJson } from './json-edit.ts';

/** How a topic stores the rows. Without a format, the value of a record is the row. */
export interface RowFormat<Row, Value = unknown> {
  /** Returns undefined for a record that is not a row. */
  readonly toRow: (message: Message<string, Value>) => Row | undefined;
  /**
   * Returns the value and headers of the record for a row. The collection adds the row's key. If the row is being
   * deleted, the collection replaces the value with null.
   */
  readonly toMessage: (row: Row) => Pick<OutgoingMessage<string, Value>, 'headers' | 'value'>;
}

/** A row before an edit. */
export interface EditedRow<Row> {
  readonly row: Row;
  /** The value of its record. */
  readonly text: () => string;
}

export class RowCodec<Row> {
  readonly #topic: Topic<string, unknown>;
  readonly #format: RowFormat<Row> | undefined;
  readonly #isJson: boolean;
  readonly #hasSchema: boolean;

  constructor(topic: Topic<string, unknown>, format: RowFormat<Row> | undefined) {
    this.#topic = topic;
    this.#format = format;
    this.#isJson = topic.value.format?.serde === 'json';
    this.#hasSchema = topic.value.format?.hasSchema === true;
  }

  /** Returns the text of a record's value, if an edit needs it because the row does not say all that it says. */
  textToKeep(bytes: Uint8Array, row: Row): string | undefined {
    if (!this.#isJson) return undefined;
    const text = serdes.string.deserialize(bytes);
    if (this.#hasSchema || this.#format !== undefined) return text;
    return JSON.stringify(row) === text ? undefined : text;
  }

  /** `value` is the row, or what `toMessage` has made of it. */
  async encode(value: unknown, edited: EditedRow<Row> | undefined): Promise<Uint8Array> {
    if (edited === undefined || !this.#isJson) return this.#encodeWhole(value);
    const format = this.#format;
    const text = editJson(edited.text(), {
      before: format === undefined ? edited.row : format.toMessage(edited.row).value,
      after: value,
      isLiteral: format !== undefined,
    });
    const bytes = serdes.string.serialize(text);
    if (!this.#hasSchema) return bytes;
    const read = await this.#topic.value.decode(bytes);
    if (format !== undefined) return bytes;
    const again = (): Uint8Array =>
      serdes.string.serialize(editJson(text, { before: value, after: read }));
    await this.#refuseConversion(value, read, again);
    return bytes;
  }

  async #encodeWhole(value: unknown): Promise<Uint8Array> {
    const codec = this.#topic.value;
    const bytes = await codec.encode(value);
    if (this.#hasSchema && this.#format === undefined) {
      const read = await codec.decode(bytes);
      await this.#refuseConversion(value, read, () => codec.encode(read));
    }
    return bytes;
  }

  /**
   * A schema may change what is written, for example trim a text. But if it would change its own result once more, as
   * from cents to euros, nobody can know whether the application has written cents or euros.
   */
  async #refuseConversion(
    written: unknown,
    read: unknown,
    encodeAgain: () => Promise<Uint8Array> | Uint8Array,
  ): Promise<void> {
    if (isSameValue(written, read)) return;
    try {
      if (isSameValue(await this.#topic.value.decode(await encodeAgain()), read)) return;
    } catch {
      // The schema does not accept its own result. So what was written can only be meant as its input.
      return;
    }
    throw new SchemaMismatch(
      `${this.#topic.name}: the schema converts a value that was written, so the row would come back changed. Pass \`toRow\` and \`toMessage\`, and let \`toMessage\` return the input of the schema`,
    );
  }
}
