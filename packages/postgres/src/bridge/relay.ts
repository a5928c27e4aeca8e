/** Takes the outbox to the rooms, and moves the log's cursors. */
import type { BridgePort } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import type { StoredDefinition } from '../tables/declarations.ts';
import { bookkeeping, texts } from './connection.ts';
import { RECHECKS, type Cursors, type Polled } from './cursors.ts';
import { Delivery, type Collected, type Tallies } from './delivery.ts';

/** More become one recheck of everybody. */
const RECHECKS_MAX = 100;
/** The most changes in a step for a single topic. The other topics wait for that step. */
const ROWS_OF_ONE_TOPIC = 1000;

/** A result of `odradek.read`. */
interface Read {
  readonly isAll: boolean;
  readonly rows: readonly [
    position: number,
    transaction: string,
    room: string,
    topic: string,
    key: string | null,
    value: string | null,
    version: number,
    author: string | null,
    call: Collected['call'] | null,
    isOfTable: boolean,
    hasMore: boolean,
    problem: string | null,
  ][];
}

interface RelayOptions {
  /** A transaction that is sent in the same message, in front. */
  readonly first?: string;
  readonly topics: readonly string[];
  readonly lastPosition?: number;
}

/**
 * Takes one step. Resolves with the topics of which more changes may wait.
 *
 * Topics may overtake each other, but never a recheck: it has to precede all later changes, and a rule may read the rows of
 * an earlier one. So while a recheck waits, the step also takes it and the topics that rules read, in the order of the positions.
 */
export async function relay(
  cursors: Cursors,
  tallies: Tallies,
  { first = '', topics, lastPosition = Number.MAX_SAFE_INTEGER }: RelayOptions,
): Promise<string[]> {
  const { sql, port } = cursors;
  const [read, definitions, polled] = await sql.run<[Read, StoredDefinition[] | null, Polled]>(
    first + bookkeeping(reading(cursors, topics, lastPosition), cursors.polling),
  );
  await cursors.verified(polled);
  const waiting = polled.cursors
    .filter(({ change }) => change !== null && change <= lastPosition)
    .map(({ topic }) => topic);
  if (waiting.includes(RECHECKS)) {
    const missing = cursors.orderedWithRechecks.filter((topic) => !topics.includes(topic));
    if (missing.length > 0)
      return relay(cursors, tallies, { topics: [...topics, ...missing], lastPosition });
  }
  if (read.rows.length === 0) return [];
  const isAll = read.isAll && (topics.length > 1 || read.rows.length < ROWS_OF_ONE_TOPIC);
  const taken = wholeTransactionsOf({ ...read, isAll });
  const ofTables = new Set(taken.filter((it) => it.isOfTable).map(({ topic }) => topic));
  const disputed = [...ofTables].filter((topic) => !cursors.guard.admits(topic, definitions));
  if (disputed.length > 0)
    await sql.run(
      bookkeeping(
        cursors.requesting('the options were disputed', `topic = any(${texts(disputed)})`),
      ),
    );
  const changes = taken.filter(
    ({ topic, isOfTable }) => topic !== RECHECKS && !(isOfTable && disputed.includes(topic)),
  );
  const rechecks = taken.filter(({ topic }) => topic === RECHECKS);
  const delivery = await Delivery.of(cursors, changes);
  await recheck(port, rechecks);
  await delivery.write(tallies);
  // A rule may read the rows that have just been written.
  if (changes.length > 0) await recheck(port, rechecks);
  const reached = new Map<string, number>();
  for (const { topic, position } of taken) reached.set(topic, position);
  const advancing = [...reached.keys()]
    .sort()
    .map((topic) =>
      cursors.advancing(topic, reached.get(topic)!, delivery.witnesses.get(topic) ?? []),
    );
  await sql.run(bookkeeping(...advancing));
  return isAll ? [] : waiting.filter((topic) => topics.includes(topic));
}

function reading(cursors: Cursors, topics: readonly string[], lastPosition: number): string {
  const endOfStep = `(
    select it.position from ${cursors.rows} as cursors, lateral (
      select position from odradek.outbox where topic = cursors.topic and position > cursors.position
      order by position offset ${ROWS_OF_ONE_TOPIC - 1} limit 1
    ) as it where topic = ${literal(topics[0]!)}
  )`;
  const last = topics.length === 1 ? `least(${lastPosition}, ${endOfStep})` : lastPosition;
  const { recordBytes } = cursors.port.app.limits;
  return `select odradek.read(${cursors.argsFor(topics)}, ${last}, ${recordBytes}) as answer
    union all select coalesce((${cursors.guard.definitions()})::text, 'null')`;
}

/** Leaves to the next step what belongs to changes that were not read. */
function wholeTransactionsOf({ isAll, rows }: Read): Collected[] {
  const all = rows.map(collectedOf);
  if (isAll) return all;
  const isEnd = (it: Collected, at: number): boolean =>
    at + 1 < all.length && it.transaction !== all[at + 1]!.transaction;
  const count =
    all.findLastIndex((it, at) => !it.hasMore && (it.isOfTable || isEnd(it, at))) + 1 ||
    all.findLastIndex(isEnd) + 1;
  return count > 0 ? all.slice(0, count) : all;
}

function collectedOf(row: Read['rows'][number]): Collected {
  const [
    position,
    transaction,
    room,
    topic,
    key,
    value,
    version,
    author,
    call,
    isOfTable,
    hasMore,
    problem,
  ] = row;
  const it = {
    position,
    transaction,
    room,
    topic,
    key,
    value,
    version,
    author,
    isOfTable,
    hasMore,
    problem,
  };
  return call ? { ...it, call } : it;
}

async function recheck(port: BridgePort, rechecks: readonly Collected[]): Promise<void> {
  const distinct = new Set(rechecks.map(({ value }) => value));
  const selections = distinct.size > RECHECKS_MAX ? [{}] : Array.from(distinct, selectionOf);
  await Promise.all(selections.map((it) => port.recheck(it)));
}

/** What cannot be understood selects everybody. */
function selectionOf(value: string | null): { user?: string; room?: string } {
  const entries = Object.entries(JSON.parse(value ?? '{}') as object);
  return Object.fromEntries(
    entries.filter(
      ([name, it]) => ['user', 'room'].includes(name) && typeof it === 'string' && it.length <= 255,
    ),
  );
}
