/** Says what a new version of an app would change in a cluster, and which stored records it could not read. */
import { Admin, readTopic, type Cluster } from '@odradek/client';
import { lifted } from '@odradek/client/versions';
import { messageOf } from '@odradek/ports/errors';
import { TopicSeals } from '@odradek/protocol/seal';
import { slipsOfIndexes } from '../app/check-indexes.ts';
import type { AnyTopic, App } from '../app/rules.ts';
import { tableOfRecord, tablesOf, topicOrTable } from '../app/tables.ts';
import { keyInTable } from '../queries/tables.ts';
import { ACTOR_TOPICS } from '../records/actors.ts';
import { rowFunctionsOf } from '../server/admission/unreviewed-migrations.ts';
import { changeIn, ownerOf } from '../server/log/change-marks.ts';
import { LogRecord } from '../server/log/log-record.ts';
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
  for (const { name } of running.flatMap((it) => [it, ...(it.tables ?? [])]))
    if (!topicOrTable(app, name))
      yield change(name, 'leaves the app: its records stay, and writes of older pages wait');
  for (const topic of app.topics.values()) {
    const { name, keep } = topic;
    for (const slip of [topic, ...tablesOf(app, name)].flatMap(slipsOfIndexes))
      yield change(slip.topic, `has a problem in the index ${slip.index}: ${slip.problem}`);
    if (!existing.has(name)) {
      const retention =
        keep === undefined ? ', and without `keep` the broker deletes old records' : '';
      yield change(name, `is new${retention}`);
      continue;
    }
    const before = running.find((it) => it.name === name);
    for (const each of [topic, ...tablesOf(app, name)]) {
      const earlier = each === topic ? before : before?.tables?.find((it) => it.name === each.name);
      yield* changesOf(each, earlier);
      yield* possibleLeaksOf(app, each, earlier?.version ?? 1);
    }
    const stored = await storedTopic(cluster, admin, name);
    if ((topic.partitions ?? stored.partitionCount) !== stored.partitionCount)
      yield change(name, `keeps its ${stored.partitionCount} partitions`);
    for (const { kind, text, configs } of differencesOf(stored, keep, batchBytesOf(app))) {
      if (kind === 'impossible') yield change(name, text, true);
      else if (kind === 'applied') yield change(name, `is changed at the start: ${text}`);
      else yield change(name, `${text}, until this deletes them: ${commandFor(name, configs)}`);
    }
    if (!name.startsWith(ACTOR_TOPICS)) yield* unfitIn(cluster, app, topic);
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

/** Only a view that runs for a user tells which fields it hides, so this names all that the new migrations can read. */
function* possibleLeaksOf(app: App, topic: AnyTopic, runningVersion: number): Generator<Change> {
  if (!Object.values(app.viewed ?? {}).some((names) => names.includes(topic.name))) return;
  for (const { version, sets, reads } of rowFunctionsOf(topic)) {
    if (version <= runningVersion || reads?.length === 0) continue;
    const read = reads ? [...new Set(reads)].join(', ') : 'any field';
    yield change(
      topic.name,
      `has a view, and migration ${version} can read ${read}: if the view hides such a field, make sure that users may see ${sets ?? 'what is computed from it'}`,
    );
  }
}

/** By a row's key or an event's offset. A later record may replace or delete an entry. */
type UnfitOfRoom = Map<string | number, { readonly unfit: Unfit; readonly owner: string | null }>;

async function* unfitIn(
  cluster: Cluster,
  app: App,
  topic: AnyTopic,
): AsyncGenerator<Change | Unfit> {
  const rooms = new Map<string, UnfitOfRoom>();
  const format = { hasRows: topic.keep === 'latest', seals: new TopicSeals(topic.name) };
  const range = { topic: topic.name, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  let count = 0;
  for await (const records of readTopic(cluster, range)) {
    for (const each of records) {
      const record = new LogRecord(each, format);
      const table = tableOfRecord(app, topic.name, record.key);
      if (record.room === '' || table === undefined) continue;
      const found: UnfitOfRoom = rooms.get(record.room) ?? new Map();
      count -= found.size;
      await apply(table, record, found);
      count += found.size;
      if (found.size > 0) rooms.set(record.room, found);
    }
    if (count < UNFIT_MAX) continue;
    yield change(topic.name, `is checked only up to ${UNFIT_MAX} records that do not fit`, true);
    break;
  }
  for (const found of rooms.values()) for (const { unfit } of found.values()) yield unfit;
}

async function apply(topic: AnyTopic, record: LogRecord, found: UnfitOfRoom): Promise<void> {
  const { room, mark } = record;
  const hasRows = topic.keep === 'latest';
  if (mark === 'deleted') return found.clear();
  // An erased row has a tombstone.
  const target = hasRows ? undefined : changeIn(record);
  if (target?.type === 'erased') {
    for (const [place, { owner }] of found) if (owner === target.author) found.delete(place);
    return;
  }
  if (mark !== undefined && target === undefined) return;
  const { offset } = target ?? record;
  const place = hasRows ? record.key! : offset;
  const key =
    (hasRows ? keyInTable(record.key!) : record.key) || (found.get(place)?.unfit.key ?? null);
  const problem = mark === 'removed' ? undefined : await problemOf(topic, record);
  found.delete(place);
  if (problem === undefined) return;
  const unfit = { type: 'unfit', topic: topic.name, room, key, offset, problem } as const;
  found.set(place, { unfit, owner: ownerOf(record) });
}

async function problemOf(topic: AnyTopic, record: LogRecord): Promise<string | undefined> {
  try {
    const { value } = lifted(topic, record);
    if (value === null) return topic.tombstones ? undefined : 'the value is null';
    await topic.value.decode(value);
    return undefined;
  } catch (error) {
    return messageOf(error).slice(0, PROBLEM_LENGTH_MAX);
  }
}
