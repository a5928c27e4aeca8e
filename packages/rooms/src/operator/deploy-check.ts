/** Says what a new version of an app would change in a cluster, and which stored records it could not read. */
import { Admin, readTopic, type Cluster, type ReadRecord } from '@odradek/client';
import { lifted } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode } from '@odradek/protocol/core';
import type { AnyTopic, App } from '../app/rules.ts';
import { ACTOR_TOPICS } from '../records/actors.ts';
import { MARK_HEADER, parseRecordKey } from '../records/keys.ts';
import type { AppTopic } from './questions.ts';
import { batchBytesOf, commandFor, differencesOf, storedTopic } from './stored-topic.ts';

/** The check of a topic ends when so many records do not fit. */
const UNFIT_MAX = 1_000_000;
const PROBLEM_LENGTH_MAX = 300;

export interface Change {
  readonly type: 'change';
  readonly topic: string;
  readonly text: string;
  /** Whether the new version cannot work like this. */
  readonly isBlocking: boolean;
}

export interface Unfit {
  readonly type: 'unfit';
  readonly topic: string;
  readonly room: string;
  readonly key: string | null;
  readonly offset: number;
  readonly problem: string;
}

/** `running` are the topics of a server that runs. The check reads each topic once, and writes nothing. */
export async function* checkDeploy(
  cluster: Cluster,
  app: App,
  running: readonly AppTopic[],
): AsyncGenerator<Change | Unfit, void, undefined> {
  const admin = new Admin(cluster);
  const existing = new Set((await admin.listTopics()).map(({ name }) => name));
  for (const { name } of running)
    if (!app.topics.has(name))
      yield change(name, 'leaves the app: its records stay, and writes of older pages wait');
  for (const topic of app.topics.values()) {
    const { name, keep } = topic;
    if (!existing.has(name)) {
      const retention =
        keep === undefined ? ', and without `keep` the broker deletes old records' : '';
      yield change(name, `is new${retention}`);
      continue;
    }
    const before = running.find((it) => it.name === name);
    yield* changesOf(topic, before);
    const stored = await storedTopic(cluster, admin, name);
    if ((topic.partitions ?? stored.partitionCount) !== stored.partitionCount)
      yield change(name, `keeps its ${stored.partitionCount} partitions`);
    for (const { kind, text, configs } of differencesOf(stored, keep, batchBytesOf(app))) {
      if (kind === 'impossible') yield change(name, text, true);
      else if (kind === 'applied') yield change(name, `is changed at the start: ${text}`);
      else yield change(name, `${text}, until this deletes them: ${commandFor(name, configs)}`);
    }
    if (!name.startsWith(ACTOR_TOPICS)) yield* unfitIn(cluster, topic);
  }
}

const change = (topic: string, text: string, isBlocking = false): Change => ({
  type: 'change',
  topic,
  text,
  isBlocking,
});

function* changesOf(topic: AnyTopic, before: AppTopic | undefined): Generator<Change> {
  const { name, version = 1, keep } = topic;
  if (before === undefined)
    return yield change(name, 'joins the app, with the records that it has');
  const earlier = before.version ?? 1;
  if (version !== earlier) yield change(name, `goes from version ${earlier} to ${version}`);
  if (!before.hasRows && keep === 'latest')
    yield change(name, 'has events, which cannot become rows: use a new topic', true);
}

async function* unfitIn(cluster: Cluster, topic: AnyTopic): AsyncGenerator<Change | Unfit> {
  /** By room, and then by a row's key or an event's offset. A later record may replace or delete an entry. */
  const rooms = new Map<string, Map<string | number, Unfit>>();
  const range = { topic: topic.name, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  let count = 0;
  for await (const records of readTopic(cluster, range)) {
    for (const record of records) {
      if (record.key === null) continue;
      const { room, key } = parseRecordKey(record.key);
      const mark = record.headers.find((header) => header.key === MARK_HEADER);
      if (mark?.value && utf8Decode(mark.value) === 'deleted') {
        count -= rooms.get(room)?.size ?? 0;
        rooms.delete(room);
      }
      if (mark !== undefined) continue;
      const { offset } = record;
      const place = topic.keep === 'latest' ? (key ?? '') : offset;
      if (rooms.get(room)?.delete(place)) count--;
      const problem = await problemOf(topic, record);
      if (problem === undefined) continue;
      const unfit = { type: 'unfit', topic: topic.name, room, key, offset, problem } as const;
      rooms.set(room, (rooms.get(room) ?? new Map()).set(place, unfit));
      count++;
    }
    if (count < UNFIT_MAX) continue;
    yield change(topic.name, `is checked only up to ${UNFIT_MAX} records that do not fit`, true);
    break;
  }
  for (const unfit of rooms.values()) yield* unfit.values();
}

async function problemOf(topic: AnyTopic, record: ReadRecord): Promise<string | undefined> {
  try {
    const { value } = lifted(topic, record);
    if (value === null) return topic.tombstones ? undefined : 'the value is null';
    await topic.value.decode(value);
    return undefined;
  } catch (error) {
    return messageOf(error).slice(0, PROBLEM_LENGTH_MAX);
  }
}
