/** Says why a record cannot be imported. An import writes as a Kafka program does, so no server's gate sees it. */
import { Admin, type Cluster, type StandardSchema } from '@odradek/client';
import { lifted, withVersion } from '@odradek/client/versions';
import { describeExcess, messageOf } from '@odradek/ports/errors';
import { utf8Encode, utf8Length } from '@odradek/protocol/core';
import type { AnyTopic, App } from '../app/rules.ts';
import { isEventTable, storingTopicOf, topicOrTable } from '../app/tables.ts';
import { definitionOf, partOfSchema } from '../queries/schema-parts.ts';
import { splitName, storedKeyOf, tableOfKey } from '../queries/tables.ts';
import { ACTOR_TOPICS } from '../records/actors.ts';
import { problemOfRoom } from '../records/keys.ts';
import { parse } from '../server/admission/decode.ts';
import { showsAll, whyHidden } from '../server/admission/hidden-fields.ts';
import { isJson, problemOfContent } from '../server/admission/validate-form.ts';
import type { CarriedRecord } from './carried-record.ts';
import type { AppTopic } from './questions.ts';
import { storedTopic, timeOf, type StoredTopic } from './stored-topic.ts';

export { declaredBy as fieldsOfSchema } from '../server/admission/schema-fields.ts';

/** Kafka's default for `message.timestamp.after.max.ms`. */
const AHEAD_MS_MAX = 3_600_000;
/** For a batch's header, the room's name, and the headers that the import adds. */
const OVERHEAD_BYTES = 1024;
const AUTHOR_BYTES_MAX = 512;
/** Stands for the key that an event of a table gets when it is written. */
const EVENT_KEY = '0'.repeat(20);
/** No other form is safe, because a page names its own events `WRITER:SEQUENCE`. */
const EVENT_ID = /^\d{1,16}@-?\d{1,19}$/;

/** Whether the schema has a `catch` of Zod or a `fallback` of Valibot. True for a schema of another library. */
export function mayDeclareFallback(schema: StandardSchema): boolean {
  const definition = definitionOf(schema);
  return definition === undefined || /[{,](catchValue|fallback):/.test(definition.text);
}

/** A fallback for the whole row would hide which of its fields does not fit. */
export function withoutRowFallback(schema: StandardSchema): StandardSchema {
  try {
    const part = partOfSchema(schema);
    return part.kind === 'default' ? withoutRowFallback(part.inner) : schema;
  } catch {
    // An app may wrap a schema, so that it has the name of a library without its insides.
    return schema;
  }
}

export class ImportCheck {
  /** What does not stop the import, but may surprise. */
  readonly warnings: Set<string> = new Set();
  readonly #cluster: Cluster;
  readonly #app: App;
  readonly #running: ReadonlyMap<string, AppTopic>;
  readonly #stored = new Map<string, StoredTopic>();
  #hasUnreadRoom = false;

  /** `running` are the topics of a server that runs. */
  constructor(cluster: Cluster, app: App, running: readonly AppTopic[]) {
    this.#cluster = cluster;
    this.#app = app;
    const all = running.flatMap((it) => [it, ...(it.tables ?? [])]);
    this.#running = new Map(all.map((it) => [it.name, it]));
  }

  problemOfTopic(name: string, version: number): string | undefined {
    const [topic, running] = [topicOrTable(this.#app, name), this.#running.get(name)];
    if (name.startsWith(ACTOR_TOPICS)) return `${name} belongs to the hosts of durable actors`;
    if (topic === undefined) {
      const names = [...this.#app.topics.keys(), ...(this.#app.tables?.keys() ?? [])];
      return `the app has no topic ${JSON.stringify(name)}; it has ${names.join(', ')}`;
    }
    if (running?.hasRows !== (topic.keep === 'latest'))
      return `the running server does not have ${name} as the app's file describes it: deploy the app first`;
    return version > (running.version ?? 1)
      ? `the running server has only version ${running.version ?? 1} of ${name}, not ${version}: deploy the app first`
      : undefined;
  }

  /**
   * What a room has had before may be larger than `recordBytes`, and have fields that the schema has lost since. A record
   * that `isNew` may not.
   */
  async problemOf(record: CarriedRecord, isNew: boolean): Promise<string | undefined> {
    const early = problemOfRoom(record.room) ?? this.problemOfTopic(record.topic, record.version);
    if (early !== undefined) return early;
    const topic = topicOrTable(this.#app, record.topic)!;
    const { name } = storingTopicOf(topic);
    if (!this.#stored.has(name))
      this.#stored.set(name, await storedTopic(this.#cluster, new Admin(this.#cluster), name));
    const stored = this.#stored.get(name)!;
    const nowMs = this.#cluster.host.clock.wallTimeMs();
    const { timestampMs = nowMs } = record;
    if (timestampMs > nowMs + AHEAD_MS_MAX) return 'its time is in the future';
    if (timestampMs < nowMs - stored.keptMs)
      this.warnings.add(
        `${name} keeps records ${timeOf(stored.keptMs)}, and some of these are older: the broker may delete them soon`,
      );
    if (!this.#hasUnreadRoom && this.#app.rulesOf(record.room) === undefined) {
      this.#hasUnreadRoom = true;
      this.warnings.add(`no pattern of the app matches ${record.room}, so no page can read it`);
    }
    return (
      problemOfForm(this.#app, topic, record) ??
      this.problemOfSize(record, isNew) ??
      problemOfValue(topic, record, isNew)
    );
  }

  /** For a record of a topic that `problemOf` has seen. */
  problemOfSize({ topic, key, value, headers }: CarriedRecord, isNew: boolean): string | undefined {
    const max = Math.min(
      this.#stored.get(splitName(topic)[0])!.batchBytes - OVERHEAD_BYTES,
      isNew ? this.#app.limits.recordBytes : Infinity,
    );
    let bytes = utf8Length(key ?? '') + (value?.length ?? 0);
    for (const header of headers) bytes += utf8Length(header.key) + (header.value?.length ?? 0);
    if (bytes <= max) return undefined;
    const isOfApp = isNew && max === this.#app.limits.recordBytes;
    const limitName = isOfApp ? 'limits.recordBytes' : 'max.message.bytes leaves for a record';
    return describeExcess('the record', bytes, limitName, max);
  }
}

function problemOfForm(app: App, topic: AnyTopic, record: CarriedRecord): string | undefined {
  const { author, value, headers, editedMs, id } = record;
  const [, table] = splitName(topic.name);
  const key = record.key ?? (isEventTable(topic) ? EVENT_KEY : null);
  if (author !== null && (author === '' || utf8Length(author) > AUTHOR_BYTES_MAX))
    return `an author must be the id of a user, with 1 to ${AUTHOR_BYTES_MAX} bytes`;
  if (id !== undefined && !EVENT_ID.test(id))
    return 'id: an export writes it as OFFSET@TIME. Leave it out to give the event a new one';
  if (topic.keep === 'latest') {
    if (id !== undefined) return 'a row has no id besides its key';
    if (value === null) return 'the value is null, and an import deletes no row';
    if (editedMs !== undefined) return 'only an event can have editedMs';
    if (table === '' && tableOfKey(key) !== '') return 'a key cannot begin with U+001F';
  }
  return problemOfContent(app, topic, {
    key: key === null ? null : storedKeyOf(table, key),
    value,
    headers,
  });
}

async function problemOfValue(
  topic: AnyTopic,
  record: CarriedRecord,
  isNew: boolean,
): Promise<string | undefined> {
  try {
    const headers = withVersion([], record.version);
    const { value } = lifted(topic, { value: record.value, headers });
    if (value === null) return undefined;
    const seen: unknown = await topic.value.decode(value);
    if (!isNew || !isJson(topic)) return undefined;
    const written = parse(value);
    if (showsAll(written, seen)) return undefined;
    return await whyHidden({
      written,
      seen,
      whole: () => parse(value),
      stored: () => undefined,
      async convert(probed) {
        try {
          return { value: await topic.value.decode(utf8Encode(JSON.stringify(probed))) };
        } catch {
          return undefined;
        }
      },
    });
  } catch (error) {
    return messageOf(error);
  }
}
