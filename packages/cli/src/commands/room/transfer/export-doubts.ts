/**
 * Points out the values of an export that pages would read as something else, because the schema has a fallback or coerces.
 * They are stored as they are, since a room's own export must always go back in.
 */
import { lifted, withVersion } from '@odradek/client/versions';
import { utf8Decode } from '@odradek/protocol';
import { topicOrTable, type App } from '@odradek/rooms/app';
import type { CarriedRecord } from '@odradek/rooms/operator';
import { isObject } from '../../../records/envelope.ts';
import { BadLine, shown } from './bad-line.ts';
import { Fallbacks } from './fallbacks.ts';
import { isMisread } from './misread.ts';
import { asField } from './plain-values.ts';
import type { Remarks } from './remarks.ts';

type Row = Readonly<Record<string, unknown>>;

export class ExportDoubts {
  readonly #app: App;
  readonly #remarks: Remarks;
  /** By the name of a topic, and whether its value is an object. */
  readonly #fallbacks = new Map<string, Fallbacks>();

  constructor(app: App, remarks: Remarks) {
    this.#app = app;
    this.#remarks = remarks;
  }

  /** For a record that has passed the check. */
  async check(record: CarriedRecord): Promise<void> {
    const topic = topicOrTable(this.#app, record.topic)!;
    const { schema: ofValue, format } = topic.value;
    if (record.value === null || ofValue === undefined || format?.serde !== 'json') return;
    const headers = withVersion([], record.version);
    const { value } = lifted(topic, { value: record.value, headers });
    const json: unknown = JSON.parse(utf8Decode(value));
    const isRow = isObject(json);
    const row: Row = isRow ? json : { value: json };
    const schema = isRow ? ofValue : asField(ofValue);
    const result = await schema['~standard'].validate(row);
    if (result.issues !== undefined) return;
    const place = `${topic.name} ${isRow}`;
    if (!this.#fallbacks.has(place)) this.#fallbacks.set(place, new Fallbacks(schema));
    const fallbacks = this.#fallbacks.get(place)!;
    for (const [name, given] of Object.entries(row)) {
      const output = (Object(result.value) as Row)[name];
      if (given === output) continue;
      if (mayBeMisread(given, output) || (await fallbacks.isInField(name, row, result.value)))
        this.#remarks.add(
          `read ${topic.name}`,
          name,
          `pages will read ${shown(given)} as ${shown(output)}`,
        );
    }
  }
}

function mayBeMisread(given: unknown, output: unknown): boolean {
  try {
    return isMisread(given, output, {});
  } catch (error) {
    if (error instanceof BadLine) return true;
    throw error;
  }
}
