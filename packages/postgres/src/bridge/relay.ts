/** Takes the outbox to the rooms, and moves the log's cursors. */
import { literal } from '../pool.ts';
import { definitionsWhere, type StoredDefinition } from '../tables/declarations.ts';
import { bookkeeping, texts } from './connection.ts';
import { READING_INCARNATION, RECHECKS, type Cursors, type Polled } from './cursors.ts';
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
    isAnew?: boolean | null,
  ][];
}

interface RelayOptions {
  /** A transaction that is sent in the same message, in front. */
  readonly first?: string;
  readonly topics: readonly string[];
  readonly lastPosition?: number;
}

/** What one read has taken from the outbox. */
interface Step {
  readonly taken: readonly Collected[];
  /** False if more changes of its topics may wait. */
  readonly isAll: boolean;
  readonly definitions: readonly StoredDefinition[];
  /** All topics of the log that have changes. */
  readonly waiting: readonly string[];
}

/** What a step has left of the round of its last recheck. */
interface RestOfRound {
  /** The position of its last change that a rule may read. */
  readonly end: number | null;
  readonly hasRechecks: boolean;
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
  const step = await readStep(cursors, topics, lastPosition, first);
  if (step.waiting.includes(RECHECKS)) {
    const missing = cursors.orderedWithRechecks.filter((topic) => !topics.includes(topic));
    if (missing.length > 0)
      return relay(cursors, tallies, { topics: [...topics, ...missing], lastPosition });
  }
  if (step.taken.length === 0) return [];
  const rechecks = step.taken.filter(({ topic }) => topic === RECHECKS);
  if (rechecks.length > 0) await writeWithRechecks(cursors, tallies, step, rechecks);
  else await write(cursors, tallies, step);
  return step.isAll ? [] : step.waiting.filter((topic) => topics.includes(topic));
}

async function readStep(
  cursors: Cursors,
  topics: readonly string[],
  lastPosition: number,
  first = '',
): Promise<Step> {
  const [read, definitions, polled, incarnation] = await cursors.sql.run<
    [Read, StoredDefinition[], Polled, string]
  >(
    first +
      bookkeeping(reading(cursors, topics, lastPosition), cursors.polling, READING_INCARNATION),
  );
  cursors.checkIncarnation(incarnation);
  await cursors.verified(polled);
  const waiting = polled.cursors
    .filter(({ change }) => change !== null && change <= lastPosition)
    .map(({ topic }) => topic);
  const isAll = read.isAll && (topics.length > 1 || read.rows.length < ROWS_OF_ONE_TOPIC);
  return { taken: wholeTransactionsOf({ ...read, isAll }), isAll, definitions, waiting };
}

/** Moves the cursors too, except that of the rechecks. */
async function write(
  cursors: Cursors,
  tallies: Tallies,
  { taken, definitions }: Step,
): Promise<void> {
  const { sql, guard } = cursors;
  const reached = new Map<string, number>();
  for (const { topic, position } of taken) if (topic !== RECHECKS) reached.set(topic, position);
  if (reached.size === 0) return;
  const ofTables = new Set(taken.filter((it) => it.isOfTable).map(({ topic }) => topic));
  const disputed = [...ofTables].filter((topic) => !guard.admits(topic, definitions));
  if (disputed.length > 0)
    await sql.run(
      bookkeeping(
        cursors.requesting('the options were disputed', `topic = any(${texts(disputed)})`),
      ),
    );
  await cursors.staleParents.noteLack(disputed);
  const changes = taken.filter(
    ({ topic, isOfTable }) => topic !== RECHECKS && !(isOfTable && disputed.includes(topic)),
  );
  const delivery = await Delivery.of(cursors, changes);
  await delivery.write(tallies);
  const advancing = [...reached.keys()]
    .sort()
    .map((topic) =>
      cursors.advancing(topic, reached.get(topic)!, delivery.witnesses.get(topic) ?? []),
    );
  await sql.run(bookkeeping(...advancing));
}

/**
 * A recheck comes first in its round, and any change of that round may be the one that ends the right. So the selected pages
 * are held until the rooms have all changes of the round that a rule may read, also those that did not fit into the step.
 */
async function writeWithRechecks(
  cursors: Cursors,
  tallies: Tallies,
  step: Step,
  rechecks: readonly Collected[],
): Promise<void> {
  const { sql, port, log } = cursors;
  const { position } = rechecks.at(-1)!;
  const readByRules = cursors.orderedWithRechecks.filter((topic) => topic !== RECHECKS);
  const [{ end, hasRechecks }] = step.isAll
    ? [{ end: null, hasRechecks: false }]
    : await sql.run<[RestOfRound]>(bookkeeping(restOfRound(readByRules, position)));
  const selections = hasRechecks ? [{}] : selectionsOf(rechecks);
  const recheck = (): Promise<unknown> => Promise.all(selections.map((it) => port.recheck(it)));
  const written = new Set(step.taken.map(({ topic }) => topic));
  written.delete(RECHECKS);
  const needsHold = end !== null || readByRules.some((topic) => written.has(topic));
  const writeAll = async (): Promise<void> => {
    await recheck();
    await write(cursors, tallies, step);
    while (end !== null) {
      const next = await readStep(cursors, readByRules, end);
      if (next.taken.length === 0) break;
      await write(cursors, tallies, next);
    }
    // These writes may have dropped the rows of a disputed topic.
    if (needsHold) await cursors.staleRights.holdForRechecks(selections);
  };
  // No page is held while a store is being built.
  if (needsHold) await Promise.all(Array.from(written, (topic) => log.sync(topic)));
  await cursors.staleRights.holdForRechecks(selections);
  await log.whileHolding(position, needsHold ? selections : [], writeAll);
  // This is for the servers of earlier versions, which know no holds, and for a topic that `rulesRead` has left out.
  if (written.size > 0 || end !== null) await recheck();
  await sql.run(bookkeeping(cursors.advancing(RECHECKS, position, [])));
}

/** Gives a `RestOfRound`. The changes of one round have the same `noted_at`. */
const restOfRound = (topics: readonly string[], recheck: number): string => `
  select json_build_object(
    'end', max(position) filter (where topic <> ${literal(RECHECKS)}),
    'hasRechecks', coalesce(bool_or(topic = ${literal(RECHECKS)}), false)
  )::text as answer
  from odradek.outbox where topic = any(${texts([RECHECKS, ...topics])}) and position > ${recheck}
  and noted_at = (select noted_at from odradek.outbox where topic = ${literal(RECHECKS)} and position = ${recheck})`;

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
    union all select (${definitionsWhere('true')})::text`;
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
    isAnew,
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
  if (isAnew) return { ...it, isAnew };
  return call ? { ...it, call } : it;
}

function selectionsOf(rechecks: readonly Collected[]): ReturnType<typeof selectionOf>[] {
  const distinct = new Set(rechecks.map(({ value }) => value));
  return distinct.size > RECHECKS_MAX ? [{}] : Array.from(distinct, selectionOf);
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
