/**
 * Makes the rooms of a topic equal their tables, one step at a time. A step collects and reads in one snapshot, and relays
 * the outbox up to there. Then the rooms should have just what it has read, and it writes the difference.
 */
import { tableOfKey, type StoredRow, type Witness } from '@odradek/rooms/bridges';
import { literal } from '../pool.ts';
import type { Reconciliation } from './api.ts';
import { bookkeeping, inTurn, json } from './connection.ts';
import type { Cursor, Cursors } from './cursors.ts';
import { Delivery, type Collected, type Tallies } from './delivery.ts';
import { emptyReport, type Progress } from './progress.ts';
import { relay } from './relay.ts';

const IDS_FIRST = 200;
/** Larger steps need more memory, which the process keeps afterwards. They pay only if every step is slow. */
const IDS_USUAL = 1000;
const IDS_MAX = 4000;
/** No change is collected during a step. */
const STEP_MS_WANTED = 250;
const CHARACTERS_WANTED = 4 * 1024 * 1024;

type Wanted = readonly [
  room: string,
  key: string,
  value: string | null,
  version: number,
  problem: string | null,
];

/** What a step has read. */
interface Snapshot<Row> {
  /** The end of the outbox. A position for each row is reserved behind it. */
  readonly position: number;
  readonly rows: readonly Row[];
  readonly revision: number;
  readonly audiences: readonly {
    id: number;
    name: string;
    isExclusive: boolean;
    hasProblem: boolean;
  }[];
}

export interface Step {
  readonly progress: Progress;
  readonly witnesses?: readonly Witness[] | undefined;
  /** Whether `odradek.shown` was wrong. */
  readonly hasDrifted?: boolean;
}

export class Reconciler {
  readonly #cursors: Cursors;
  readonly #tallies: Tallies;
  readonly #isDry: boolean;
  /** A bridge that takes over reads the rooms from their start. `taken` stays until its step has succeeded. */
  #sweep:
    | {
        run: number;
        rows: AsyncIterator<readonly StoredRow[], void>;
        taken?: readonly StoredRow[] | void;
      }
    | undefined;

  constructor(cursors: Cursors, tallies: Tallies, isDry: boolean) {
    this.#cursors = cursors;
    this.#tallies = tallies;
    this.#isDry = isDry;
  }

  /** `progress`, unless a new run has to begin. */
  resume({ topic, goal, revision }: Cursor, progress: Progress | null): Progress {
    if (progress?.revision === revision && progress.report.phase !== 'done') return progress;
    const run = this.#cursors.port.random.uint32();
    const report = emptyReport(topic);
    return {
      run,
      steps: 0,
      goal,
      revision,
      audience: 0,
      walk: 'table',
      after: null,
      idsAtOnce: IDS_FIRST,
      report,
    };
  }

  /** A step that has to be repeated resolves with the same progress. */
  step(progress: Progress, skipsLocked: boolean): Promise<Step> {
    return progress.report.phase === 'tables'
      ? this.#walk(progress, skipsLocked)
      : this.#sweepRooms(progress, skipsLocked);
  }

  async #walk(progress: Progress, skipsLocked: boolean): Promise<Step> {
    const { walk, after, idsAtOnce, report } = progress;
    const { app, clock } = this.#cursors.port;
    const { recordBytes } = app.limits;
    const startMs = clock.monotonicMs();
    const read = await this.#read<[room: string | null, ...rest: unknown[]]>(
      progress,
      skipsLocked,
      `select json_build_array(room, key, case when bytes <= ${recordBytes} then value end, version,
         case when bytes > ${recordBytes} then format('the value has %s bytes, and may have ${recordBytes}', bytes) else problem end, is_new)
       from (
         select audiences as source from odradek.audiences join odradek.topics using (topic)
         where topic = ${literal(report.topic)} and revision = ${progress.revision} and id = ${progress.audience} and problem is null
       ) as it, odradek.walk(
         source, ${walk === 'table'}, ${after === null ? null : literal(after)}, ${idsAtOnce}, ${this.#isDry}, ${skipsLocked}
       ), octet_length(value) as bytes`,
    );
    if (read.revision !== progress.revision) return { progress };
    const present = read.rows.filter((it) => it[0] !== null) as unknown as Wanted[];
    // A dry run leaves `odradek.shown` as it is, so its second walk meets the differences of the first again.
    const wanted = this.#isDry ? present.filter((it) => (walk === 'table') === isRow(it)) : present;
    const rows = walk === 'table' ? wanted.filter(isRow).length : 0;
    const step = await this.#apply(progress, read.position, wanted, { rows });
    const hasDrifted = read.rows.some((it) => it.at(-1) === true);
    if (step.progress === progress) return { ...step, hasDrifted };
    const end = read.rows.find((it) => it[0] === null);
    const next = end
      ? {
          after: end[1] as string,
          ...paceAfter(progress, wanted, Math.ceil(clock.monotonicMs() - startMs)),
        }
      : nextWalk(step.progress, read.audiences);
    return { ...step, hasDrifted, progress: { ...step.progress, ...next } };
  }

  async #sweepRooms(progress: Progress, skipsLocked: boolean): Promise<Step> {
    const { log } = this.#cursors;
    const { run, report } = progress;
    if (this.#sweep?.run !== run) {
      await log.sync(report.topic);
      this.#sweep = { run, rows: log.rows(report.topic, idsMaxOf(progress.leastMs)) };
      return { progress: { ...progress, report: { ...report, foreign: 0, duplicates: 0 } } };
    }
    const sweep = this.#sweep;
    const done: Step = { progress: { ...progress, report: { ...report, phase: 'done' } } };
    const stored = (sweep.taken ??= (await sweep.rows.next()).value);
    if (!stored) return done;
    // Postgres has no NUL in a text, and no table's row has this character in its place.
    const places = stored.map(({ room, key, isOfTable }) => [
      ...[room, key].map((it) => it.replaceAll('\0', '\u0001')),
      !isOfTable && !this.#isDry,
    ]);
    const read = await this.#read<[at: number, owners: number, isAdopted: boolean]>(
      progress,
      skipsLocked,
      `select json_build_array(at, owners, is_adopted) from odradek.sweep(${literal(report.topic)}, ${json(places)})`,
    );
    if (read.revision !== progress.revision) return { progress };
    // Its rows would look as if no table had them. Its repair starts another run.
    if (read.audiences.some(({ hasProblem }) => hasProblem)) return done;
    const audiencesAt = (at: number): typeof read.audiences =>
      read.audiences.filter(({ name }) => tableOfKey(name) === tableOfKey(stored[at]!.key));
    const goes = ([at, , isAdopted]: (typeof read.rows)[number]): boolean =>
      isAdopted || stored[at]!.isOfTable || audiencesAt(at).some((it) => it.isExclusive);
    const strays = read.rows.filter(([, owners]) => owners === 0);
    const wanted = strays
      .filter(goes)
      .map(([at]): Wanted => [stored[at]!.room, stored[at]!.key, null, 1, null]);
    const step = await this.#apply(progress, read.position, wanted, {
      foreign: strays.filter((it) => !goes(it) && audiencesAt(it[0]).length > 0).length,
      duplicates: read.rows.length - strays.length,
    });
    if (step.progress !== progress) sweep.taken = undefined;
    return step;
  }

  /** The result is fetched after the commit, so that a bridge on a slow link does not keep the turn. */
  async #read<Row>(
    { report }: Progress,
    skipsLocked: boolean,
    query: string,
  ): Promise<Snapshot<Row>> {
    const topic = literal(report.topic);
    const [snapshot] = await this.#cursors.sql.run<[Snapshot<Row>]>(
      `${inTurn(
        `select odradek.collect(${skipsLocked})`,
        `declare odradek_step no scroll cursor with hold for select json_build_object(
           'rows', coalesce(json_agg(found), '[]'),
           'position', setval('odradek.positions', nextval('odradek.positions') + count(*)) - count(*),
           'revision', (select revision from odradek.topics where topic = ${topic}),
           'audiences', array(
             select json_build_object('id', id, 'name', name, 'isExclusive', is_exclusive, 'hasProblem', problem is not null)
             from odradek.audiences where topic = ${topic} order by id
           )
         )::text as answer from (${query}) as it (found)`,
      )} ${bookkeeping('fetch odradek_step', 'close odradek_step')}`,
    );
    return snapshot;
  }

  async #apply(
    progress: Progress,
    lastPosition: number,
    wanted: readonly Wanted[],
    { rows = 0, foreign = 0, duplicates = 0 }: Partial<Reconciliation>,
  ): Promise<Step> {
    const { report } = progress;
    const { topic } = report;
    while (await relay(this.#cursors, this.#tallies, { lastPosition }));
    await this.#cursors.log.sync(topic);
    const changes = wanted.map(([room, key, value, version, problem], at): Collected => ({
      position: lastPosition + 1 + at,
      transaction: '0',
      room,
      topic,
      key,
      value,
      version,
      author: null,
      isOfTable: true,
      hasMore: false,
      problem,
    }));
    const delivery = await Delivery.of(this.#cursors, changes);
    const { added, changed, deleted } = await delivery.compare();
    const isInTime = this.#isDry
      ? !(await delivery.isOvertaken())
      : await delivery.write(this.#tallies);
    const witnesses = delivery.witnesses.get(topic);
    if (!isInTime) return { progress, witnesses };
    const counted: Reconciliation = {
      ...report,
      rows: report.rows + rows,
      added: report.added + added,
      changed: report.changed + changed,
      deleted: report.deleted + deleted,
      rejected: report.rejected + delivery.rejected.length,
      foreign: report.foreign + foreign,
      duplicates: report.duplicates + duplicates,
    };
    return { progress: { ...progress, report: counted }, witnesses };
  }
}

const isRow = ([, , value, , problem]: Wanted): boolean => value !== null || problem !== null;

const idsMaxOf = (leastMs = 0): number => (2 * leastMs > STEP_MS_WANTED ? IDS_MAX : IDS_USUAL);

function paceAfter(
  { idsAtOnce, after, leastMs = Infinity }: Progress,
  wanted: readonly Wanted[],
  ms: number,
): Partial<Progress> {
  const characters = wanted.reduce((sum, [, , value]) => sum + (value?.length ?? 0), 1);
  const least = after === null ? ms : Math.min(leastMs, ms);
  // If each step scans the table, or the link is slow, smaller ones would not be faster.
  const wantedMs = Math.max(STEP_MS_WANTED, 2 * least);
  const inTime = Math.max(IDS_FIRST / idsAtOnce, wantedMs / Math.max(1, ms));
  const factor = Math.min(CHARACTERS_WANTED / characters, inTime);
  return { idsAtOnce: Math.min(idsMaxOf(least), Math.ceil(idsAtOnce * factor)), leastMs: least };
}

function nextWalk(
  { audience, walk, report }: Progress,
  all: Snapshot<unknown>['audiences'],
): Partial<Progress> {
  if (walk === 'table' && all.some(({ id }) => id === audience))
    return { walk: 'shown', after: null };
  const next = all.find(({ id }) => id > audience);
  return next
    ? { audience: next.id, walk: 'table', after: null, idsAtOnce: IDS_FIRST }
    : { report: { ...report, phase: 'rooms' } };
}
