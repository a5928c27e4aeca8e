/**
 * Keeps a user's mutation from creating a synced row whose key still has children in a room. After the commit it would be
 * too late, because a bridge has to write the row. docs/internals/postgres.md explains the steps.
 */
import { failureOf, keyInTable } from '@odradek/rooms/bridges';
import type { CreatedRows, OrphanCheck, OutsideCall } from '@odradek/rooms/bridges';
import { inTransaction, type Pool, type Queryable } from '../pool.ts';
import { select } from '../tables/catalog.ts';
import { restoringRole, type Opened, type Refused } from './call-record.ts';
import type { CatchUp } from './catch-up.ts';
import {
  ARE_NOTES_FULL,
  OWN_NOTES,
  PAUSE,
  audiencesOf,
  blindSpotOf,
  isAnyShown,
  namingAuthor,
  notedIn,
  publishedBy,
  rowsOf,
  tablesIn,
  waitingFor,
} from './changed-rows.ts';
import type { Noted, PlacedChange } from './changed-rows.ts';
import { locksNeededFor, type ParentLocks } from './parent-locks.ts';
import {
  awaitingAudience,
  committedPlacesOf,
  isUncompilable,
  parentsOf,
  unnotedTableOf,
  type NotedParents,
} from './paused-parents.ts';
import { isSqlError, refusalOf } from './sql-errors.ts';

/** One for the bridge, one for the call, and one that sees what is committed. */
const POOL_SIZE_MIN = 3;

/** A call whose function has run, and whose transaction is still open. */
export interface OpenCall {
  readonly name: string;
  readonly call: OutsideCall<unknown>;
  readonly pool: Pool & { readonly options?: { readonly max?: number } };
  readonly sql: Queryable;
  readonly opened: Opened;
  readonly lockTimeoutMs: number;
  readonly locks: ParentLocks;
  readonly catchUp: CatchUp;
}

/** It would not help to run the call again. */
class CannotCheck extends RangeError {}

const placeOf = ({ room, topic, key }: PlacedChange): string => JSON.stringify([room, topic, key]);

/** Resolves with undefined if the call may commit. Rejects if it has to wait. */
export async function refusalOfAdoption(
  open: OpenCall,
  check: OrphanCheck,
): Promise<Refused | undefined> {
  let synced: SyncedParents | undefined;
  try {
    synced = await syncedParentsOf(open, check);
    if (synced === undefined) return undefined;
    await open.locks.take(open.sql, synced.locks);
    return await decide(open, check);
  } catch (error) {
    if (synced?.pause && isUncompilable(error)) throw awaitingAudience(synced.pause, error);
    if (error instanceof CannotCheck) return failureOf(open.name, error);
    if (isSqlError(error)) return refusalOf(open.name, error);
    throw error;
  }
}

async function decide(open: OpenCall, check: OrphanCheck): Promise<Refused | undefined> {
  const { call, pool, sql, lockTimeoutMs } = open;
  const noted = await notedIn(sql, OWN_NOTES, check.parents);
  checkKnown(noted);
  const audiences: NotedParents[] = [];
  for (const it of noted) audiences.push(await parentsOf(sql, it));
  const parents = audiences
    .flatMap(({ places }) => places)
    .filter((it) => check.canHaveChildren(it));
  if (parents.length === 0) return undefined;
  if ((pool.options?.max ?? Infinity) < POOL_SIZE_MIN) {
    throw new CannotCheck(
      `a mutation that writes the parents of a childOf needs a pool of ${POOL_SIZE_MIN} or more connections`,
    );
  }
  // Neither a note nor a room can tell a new row from a changed one. But another connection still sees what is committed.
  const { questions, isDeletionUnseen } = await inTransaction(pool, async (committed) => {
    await committed.query(`set transaction isolation level repeatable read; set local jit = off;
      set local lock_timeout = ${Math.ceil(lockTimeoutMs)}; set local statement_timeout = ${Math.ceil(call.timeoutMs)}`);
    const existing = new Set<string>();
    for (const it of audiences)
      for (const place of await committedPlacesOf(committed, it)) existing.add(placeOf(place));
    const created = parents.filter((it) => !existing.has(placeOf(it)));
    if (created.length === 0) return { questions: [], isDeletionUnseen: false };
    return {
      questions: await questionsAbout(created, open, committed, check),
      isDeletionUnseen: await isAnyShown(committed, created),
    };
  });
  for (const question of questions) {
    const refusal = await check.refusalOf(question);
    if (refusal === undefined) continue;
    // Without the values, a row that only looks new may be the cause.
    const inexact = audiences.find(({ isExact }) => !isExact);
    if (inexact) throw awaitingAudience(inexact.noted.pause!);
    return refusal;
  }
  // With the triggers of an earlier version, one round would merge the deletion and the new row into a change.
  if (isDeletionUnseen) {
    const topics = new Set(parents.map(({ topic }) => topic));
    await open.catchUp.require(sql, tablesIn(check.parents, [...topics]));
  }
  return undefined;
}

interface SyncedParents {
  readonly isFull: boolean | null;
  readonly locks: readonly string[];
  readonly blindSpot: string | null;
  /** That of the paused audiences of parents and children. */
  readonly pause: string | null;
  readonly unnoted: string | null;
}

/**
 * Resolves with undefined if no parent is synced, and rejects if notes may be missing. It also ends a role that the
 * function has set, which may not read the schema. And it makes the user the author of published parents, so that a bridge
 * checks those.
 */
async function syncedParentsOf(
  { call, sql, opened }: OpenCall,
  check: OrphanCheck,
): Promise<SyncedParents | undefined> {
  const results: unknown = await sql.query(`${restoringRole(opened)};
    ${namingAuthor(call.user.id, check.parents)};
    select ${ARE_NOTES_FULL} as "isFull",
      ${locksNeededFor(check.parents)} as locks, ${blindSpotOf(audiencesOf(check.parents))} as "blindSpot",
      (select string_agg(${PAUSE}, '; ') from (${audiencesOf([...check.parents, ...check.children])}) as it) as pause,
      ${unnotedTableOf(audiencesOf(check.parents))} as unnoted
    where exists (${audiencesOf(check.parents)})`);
  const [row] = (results as { rows: SyncedParents[] }[]).at(-1)!.rows;
  if (row?.blindSpot) {
    throw new CannotCheck(
      `a childOf needs to see each change of its parents, but syncTable warns of ${row.blindSpot}. Use only subqueries, views and immutable functions there, on tables that can have triggers`,
    );
  }
  if (row?.unnoted) throw awaitingAudience(`${row.unnoted}: its trigger is disabled or missing`);
  if (row?.isFull) throw new Error('the triggers note no changes until a bridge has caught up');
  return row;
}

function checkKnown(noted: readonly Noted[]): void {
  const unknown = noted.find(({ ids }) => ids === null);
  if (unknown?.pause) throw awaitingAudience(unknown.pause);
  if (unknown !== undefined)
    throw new CannotCheck(
      `a childOf needs to know which rows of ${unknown.table} the mutation has changed: tie each table that its syncTable reads to it by an equality of columns, and use delete instead of truncate`,
    );
}

async function allRowsOf(sql: Queryable, noted: readonly Noted[]): Promise<PlacedChange[]> {
  const rows: PlacedChange[][] = [];
  for (const it of noted) rows.push(await rowsOf(sql, it));
  return rows.flat();
}

/** One question for each room and topic. */
async function questionsAbout(
  created: readonly PlacedChange[],
  { call, sql }: OpenCall,
  committed: Queryable,
  check: OrphanCheck,
): Promise<CreatedRows[]> {
  const children = [...new Set(created.flatMap((it) => check.childrenOf?.(it) ?? check.children))];
  const noted = await notedIn(sql, OWN_NOTES, children);
  checkKnown(noted);
  const direct = noted.filter(({ isDirect }) => isDirect);
  const written = [
    ...(await allRowsOf(committed, direct)),
    ...(await allRowsOf(sql, direct)),
    ...(await publishedBy(sql, children)),
  ];
  const [source] = await select<{ id: string }>(committed, 'select id::text from odradek.source');
  const rooms = [...new Set(created.map(({ room }) => room))];
  const changes = [await waitingFor(committed, await call.logId(source!.id), children, rooms)];
  // A child that gets its room from its parent is in no room while that is missing, and comes back with the key.
  for (const joined of noted.filter(({ isDirect }) => !isDirect)) {
    const placed = new Set((await rowsOf(committed, joined)).map(({ id }) => id));
    changes.push((await rowsOf(sql, joined, true)).filter(({ id }) => !placed.has(id)));
  }

  const questions = new Map<
    string,
    CreatedRows & { keys: string[]; written: string[]; coming: PlacedChange[] }
  >();
  const laneOf = ({ room, topic }: PlacedChange): string => `${topic}|${room}`;
  for (const it of created) {
    const { room, topic, key } = it;
    if (!questions.has(laneOf(it)))
      questions.set(laneOf(it), { room, topic, keys: [], written: [], coming: [] });
    questions.get(laneOf(it))!.keys.push(key);
  }
  for (const it of written) questions.get(laneOf(it))?.written.push(it.key);
  const passed = new Set(written.map(placeOf));
  for (const it of changes.flat().toReversed()) {
    // An event has no key of its own yet, so it replaces no other.
    if (keyInTable(it.key) !== '' && passed.has(placeOf(it))) continue;
    passed.add(placeOf(it));
    questions.get(laneOf(it))?.coming.push(it);
  }
  return [...questions.values()];
}
