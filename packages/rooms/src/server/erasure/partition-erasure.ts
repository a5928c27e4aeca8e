/** The part of `eraseAuthor` that runs where a partition is. A new owner plans it again, and finds what is left. */
import type { InPartition } from '../peers/calls/api.ts';
import { heirsOf } from '../log/lost-versions.ts';
import type { RoomLog } from '../log/writes/appender.ts';
import type { Services } from '../services.ts';
import { NOBODY, erasureMarks } from './files.ts';
import { replacedRowsOf, type ReplacedRows } from './replaced-rows.ts';
import { RowPlan, type Policies } from './row-plan.ts';
import { eraseSingle } from './single-records.ts';
import { inSteps, visitAt } from './steps.ts';
import { mayHaveLostVersions, surveyOf, type Survey } from './survey.ts';
import { unlinkedRowsOf, type UnlinkedRow } from './unlinked-rows.ts';

const SMALL_WRITES_PER_STEP = 500;

export interface Findings extends Pick<Survey, 'records' | 'lastOffset' | 'hasResults'> {
  readonly rows: readonly Pick<RowPlan, 'row' | 'action'>[];
  /** For each room with records to erase, the keys of all rows that the author has written, or may have (replaced-rows.ts). */
  readonly keys: ReadonlyMap<string, ReadonlySet<string>>;
  /** A peer of an earlier release leaves out the rest. */
  readonly newerAt?: Survey['newerAt'];
  readonly edited?: Survey['edited'];
  readonly hasSingles?: boolean;
  readonly replaced?: ReplacedRows;
  readonly unlinked?: readonly UnlinkedRow[];
  readonly mayHaveLostVersions?: boolean;
}

export interface PartitionErasure extends InPartition, Policies {
  readonly author: string;
  /** As in `surveyOf`. A peer of an earlier release ignores it. */
  readonly upTo?: number | undefined;
  /** Nothing is changed unless it resolves with true. */
  readonly approve: (findings: Findings) => Promise<boolean>;
}

export interface ErasedPartition {
  readonly isSettled: boolean;
  readonly hasPurgedRows: boolean;
}

export async function erasePartition(
  services: Services,
  request: PartitionErasure,
): Promise<ErasedPartition | undefined> {
  const log = services.logs.logAt(request);
  const { survey, rows } = await log.partition.despiteDamage(() => planOf(services, log, request));
  const { replaced, present: unlinked } = await log.partition.despiteDamage(async () => {
    const ofDatabase = await replacedRowsOf(services, log.partition, request.author, survey.end);
    return unlinkedRowsOf(services, survey, request.policies, ofDatabase);
  });
  const keys = new Map(Array.from(survey.rooms, ([room, found]) => [room, found.keys]));
  for (const [room, purged] of replaced.rooms)
    keys.set(room, new Set([...(keys.get(room) ?? []), ...purged.keys()]));
  const isApproved = await request.approve({
    records: survey.records + replaced.records,
    lastOffset: survey.lastOffset,
    hasResults: survey.hasResults,
    newerAt: survey.newerAt,
    edited: survey.edited,
    hasSingles: survey.singles.size > 0,
    rows: rows.map(({ row, action }) => ({ row, action })),
    keys,
    replaced,
    unlinked,
    mayHaveLostVersions: await mayHaveLostVersions(log.partition),
  });
  if (!isApproved) return undefined;
  const erased = await carryOut(services, survey, rows);
  // These marks could take the evidence by which the next call finds an unsettled row.
  if (!erased.isSettled) return erased;
  await inSteps([...replaced.rooms], async ([room, purged]) => {
    for (const mark of erasureMarks(0, purged))
      await services.serverWriter.append(log, { room, key: null, author: NOBODY }, mark);
  });
  return { ...erased, hasPurgedRows: erased.hasPurgedRows || replaced.rooms.size > 0 };
}

async function planOf(
  services: Services,
  log: RoomLog,
  request: PartitionErasure,
): Promise<{ readonly survey: Survey; readonly rows: readonly RowPlan[] }> {
  const heirs = log.partition.hasRows
    ? await heirsOf(services.logs, request.topic, request.author)
    : [];
  const survey = await surveyOf(services, log, request.author, request.upTo, heirs);
  const rows: RowPlan[] = [];
  for (const [room, found] of survey.rooms)
    for (const key of found.rows.keys())
      rows.push(new RowPlan(services, survey, room, key, request));
  await inSteps(rows, (row) => row.decide());
  return { survey, rows };
}

async function carryOut(
  services: Services,
  { log, author, end, rooms, singles, traces, newerAt }: Survey,
  rows: readonly RowPlan[],
): Promise<ErasedPartition> {
  await visitAt(log.partition, singles, (record) => eraseSingle(services, log, record));
  // Among events, a mark hides all of its author's, also the newer ones.
  if (newerAt !== undefined && !log.partition.hasRows)
    return { isSettled: true, hasPurgedRows: false };
  // Their marks would take the evidence by which the next call finds the row.
  const unsettledRooms = new Set<string>();
  const step = rows.every(({ action }) => action === 'erase') ? SMALL_WRITES_PER_STEP : undefined;
  await inSteps(
    rows,
    async (plan) => (await plan.apply()) || unsettledRooms.add(plan.row.room),
    step,
  );
  // A later row has no tombstone, so it has to stay in the files.
  const before = log.partition.hasRows ? (newerAt ?? end) : undefined;
  const settled = [...rooms].filter(([room]) => !unsettledRooms.has(room));
  await inSteps(
    settled,
    async ([room, { purged }]) => {
      for (const mark of erasureMarks(before, purged))
        await services.serverWriter.append(log, { room, key: null, author }, mark);
    },
    SMALL_WRITES_PER_STEP,
  );
  // These come last, because a reader must not find an event without the edit that it shows.
  await inSteps(
    traces,
    ({ room, mark }) => services.serverWriter.append(log, { room, key: null, author: null }, mark),
    SMALL_WRITES_PER_STEP,
  );
  return {
    isSettled: unsettledRooms.size === 0,
    hasPurgedRows: settled.some(([, { purged }]) => purged.size > 0),
  };
}
