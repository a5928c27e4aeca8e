/** What a store shows of preloaded records before it has a room. A render on a server cannot wait, so nothing here does. */
import { topic as describeTopic } from '@odradek/client/topic';
import { lifted, withVersion } from '@odradek/client/versions';
import type {
  Loading,
  Readable,
  RoomMessage,
  RowsSnapshot,
  TimelineSnapshot,
} from '../client/api.ts';
import { isNewer, type AnyTopic } from '../client/front/messages.ts';
import { keyInTable } from '../queries/tables.ts';
import { sharedIdOf } from '../records/changes.ts';
import { withoutHidden } from '../records/hidden-fields.ts';
import { PRELOADED_VERSION, unescaped, unpacked } from './format.ts';
import type { Preloaded, PreloadedRecord } from './format.ts';

/** The preloaded records that a store begins with. */
export interface Beginning {
  readonly records: readonly PreloadedRecord[];
  readonly hasOlder: boolean;
  readonly completeAtMs: number | undefined;
}

const loadingOf = (topic: AnyTopic, { records, completeAtMs }: Beginning): Loading => ({
  isReady: true,
  error: undefined,
  completeAtMs: records.some((it) => isNewer(topic, it)) ? undefined : completeAtMs,
});

export const topicOf = (of: Readable<unknown>): AnyTopic =>
  (typeof of === 'string' ? describeTopic(of, { tombstones: true }) : of) as AnyTopic;

export const isOf = (preloaded: Preloaded, kind: Preloaded['kind'], topic: AnyTopic): boolean =>
  preloaded.version === PRELOADED_VERSION &&
  preloaded.kind === kind &&
  unescaped(preloaded.topic) === (topic.followedAs ?? topic.name);

export const beginningOf = (
  { records, hasOlder, hasGaps, atMs }: Preloaded,
  last: number,
): Beginning => ({
  records: records.slice(-last).map(unpacked),
  hasOlder: hasOlder || records.length > last,
  completeAtMs: hasGaps ? undefined : atMs,
});

/** Undefined if the topic's schema is asynchronous. */
export function firstTimeline<V>(
  topic: AnyTopic,
  beginning: Beginning,
): TimelineSnapshot<V> | undefined {
  const { records, hasOlder } = beginning;
  const messages = messagesOf<V>(topic, records, sharedIdOf);
  return messages && { ...loadingOf(topic, beginning), messages, hasOlder };
}

/** Undefined if the topic's schema is asynchronous. */
export function firstRows<V>(topic: AnyTopic, beginning: Beginning): RowsSnapshot<V> | undefined {
  const keyed = beginning.records.flatMap((it) =>
    it.key ? { ...it, key: keyInTable(it.key) } : [],
  );
  const rows = messagesOf<V>(topic, keyed, ({ key }) => key!);
  return (
    rows && { ...loadingOf(topic, beginning), rows: new Map(rows.map((row) => [row.id, row])) }
  );
}

function messagesOf<V>(
  topic: AnyTopic,
  records: readonly PreloadedRecord[],
  idOf: (record: PreloadedRecord) => string,
): RoomMessage<V>[] | undefined {
  const messages: RoomMessage<V>[] = [];
  for (const record of records) {
    const result = decoded(topic, record);
    if (result instanceof Promise) return void result.catch(() => {});
    if (result === undefined) continue;
    const { offset, timestampMs, author, key } = record;
    const headers = withVersion(record.headers, 1);
    const [id, value] = [idOf(record), result.value as V];
    messages.push({ id, offset, timestampMs, author, key, value, headers, isPending: false });
  }
  return messages;
}

/** Undefined if the value does not fit. The page's store reports that, when it decodes the record again. */
function decoded(
  topic: AnyTopic,
  record: PreloadedRecord,
): { readonly value: unknown } | Promise<unknown> | undefined {
  const { value: codec, tombstones } = topic;
  if (record.value === null) return tombstones ? { value: null } : undefined;
  try {
    const bytes = lifted(topic, record).value!;
    const value = codec.decode(bytes, true);
    return value instanceof Promise ? value : { value: withoutHidden(value, record, topic) };
  } catch {
    return undefined;
  }
}
