/**
 * Makes the rooms of a topic equal their tables, one step at a time. A step collects and reads in one snapshot, and relays
 * the outbox up to there. Then the rooms should have just what it has read, and it writes the difference.
 */
import { tableOfKey, type StoredRow, type Witness } from '@odradek/rooms/bridges';
import type { Reconciliation } from './api.ts';
import { CopyReader } from './copy-step.ts';
import type { Cursor, Cursors } from './cursors.ts';
import { Delivery, type Delivered, type Tallies } from './delivery.ts';
import { emptyReport, type Progress } from './progress.ts';
import { relay } from './relay.ts';
import {
  checking,
  hasDuplicates,
  isRow,
  readSnapshot,
  readWalkStep,
  sweeping,
} from './step-queries.ts';
import type { Misfit, Place, Snapshot, WalkStep, Wanted } from './step-queries.ts';

const IDS_FIRST = 200;
/** Larger steps need more memory, which the process keeps afterwards. They pay only if every step is slow. */
const IDS_USUAL = 1000;
/** A first copy makes objects for only a piece of its step at a time. */
const IDS_OF_COPY = 2000;
const IDS_MAX = 4000;
/** No change is collected during a step. */
const STEP_MS_WANTED = 250;
/** The answer of a step is parsed in one piece, while the server does nothing else. */
const CHARACTERS_WANTED = 1024 * 1024;

/** A snapshot that has not reached the rooms yet. */
type Read<Found extends Snapshot<unknown>> = Found & {
  /** The result of `nameOf` for its step. */
  readonly step: string;
  /** How long it took, or else the step during which it was read, if that took longer. */
  readonly ms: number;
};

export interface Step {
  readonly progress: Progress;
  readonly witnesses?: readonly Witness[] | undefined;
  /** Whether `odradek.shown` was wrong. */
  readonly hasDrifted?: boolean;
}

interface Applied extends Step {
  /** The places that were not simply empty. */
  readonly occupied: readonly Place[];
}

export class Reconciler {
  readonly #cursors: Cursors;
  readonly #tallies: Tallies;
  readonly #isDry: boolean;
  /** What the next step uses in place of a new read. It was read ahead, or waits for earlier changes to be relayed. */
  #kept: Read<Snapshot<unknown>> | undefined;
  /** Exists while a table is copied. */
  #copyReader: CopyReader | undefined;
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

  /** Whether the next step has been read. If later changes of the topic were relayed first, it would have to be read again. */
  get hasRead(): boolean {
    return this.#kept !== undefined;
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
  async step(progress: Progress, skipsLocked: boolean): Promise<Step> {
    const step = await this.#step(progress, skipsLocked);
    const { topic, phase, added, changed, deleted } = step.progress.report;
    const { port, orderedWithRechecks } = this.#cursors;
    // The recheck that came with such a change has seen the rows as they were before.
    const hasCorrected = phase === 'done' && !this.#isDry && added + changed + deleted > 0;
    if (hasCorrected && orderedWithRechecks.includes(topic)) await port.recheck({});
    return step;
  }

  #step(progress: Progress, skipsLocked: boolean): Promise<Step> {
    if (this.#kept?.step !== nameOf(progress)) this.#kept = undefined;
    if (progress.report.phase !== 'tables') return this.#sweepRooms(progress, skipsLocked);
    return progress.audience === 0 && !this.#isDry
      ? this.#begin(progress, skipsLocked)
      : this.#walk(progress, skipsLocked);
  }

  /** Finds out whether anything from before this run can be wrong. In a first copy nothing is, which saves two passes. */
  async #begin(progress: Progress, skipsLocked: boolean): Promise<Step> {
    const query = checking(progress, skipsLocked);
    const read = await this.#readAndRelay(progress, () =>
      readSnapshot<Place | null>(this.#cursors, progress, skipsLocked, query),
    );
    if (read === undefined) return { progress };
    const confirmed = read.rows.filter((it) => it !== null);
    const checked: Progress = {
      ...progress,
      skipsShown: confirmed.length === read.rows.length,
      skipsRooms: await this.#roomsHaveOnly(progress.report.topic, confirmed),
    };
    return { progress: { ...checked, ...nextWalk(checked, read.audiences) } };
  }

  async #roomsHaveOnly(topic: string, places: readonly Place[]): Promise<boolean> {
    const known = new Set(places.map((place) => JSON.stringify(place)));
    for await (const rows of this.#cursors.log.rows(topic, known.size + 1))
      for (const { room, key, isOfTable } of rows)
        if (!isOfTable || !known.has(JSON.stringify([room, key]))) return false;
    return true;
  }

  async #walk(progress: Progress, skipsLocked: boolean): Promise<Step> {
    const { sql, port } = this.#cursors;
    const { walk, report } = progress;
    const options = { recordBytes: port.app.limits.recordBytes, isDry: this.#isDry, skipsLocked };
    const readStep = (step: Progress): Promise<WalkStep> =>
      isCopy(step)
        ? (this.#copyReader ??= new CopyReader()).read(this.#cursors, step, options)
        : readWalkStep(this.#cursors, step, options);
    const read = await this.#readAndRelay(progress, () => readStep(progress));
    if (read === undefined) return { progress };
    const next =
      read.after === null
        ? undefined
        : { ...progress, after: read.after, ...paceAfter(progress, read) };
    if (next === undefined) this.#copyReader = undefined;

    // Postgres reads the next rows of a table while these are written.
    const startMs = port.clock.monotonicMs();
    const readsAhead = next !== undefined && walk === 'table' && !this.#isDry;
    const [applied, ahead] = await both(
      this.#applyPieces(progress, read),
      readsAhead ? this.#read(next, () => readStep(next)) : undefined,
    );
    const hasDrifted = read.hasNew || ahead?.hasNew === true;
    const { witnesses, occupied } = applied;
    if (applied.progress === progress) return { progress, witnesses, hasDrifted };

    const stepMs = Math.ceil(port.clock.monotonicMs() - startMs);
    const counted: Progress = {
      ...(next ?? progress),
      report: applied.progress.report,
      // Only the pass over the rooms counts duplicates.
      skipsRooms: !!progress.skipsRooms && !(await hasDuplicates(sql, report.topic, occupied)),
    };
    this.#kept = ahead && { ...ahead, ms: stepMs };
    const result = next ? counted : { ...counted, ...nextWalk(counted, read.audiences) };
    return { progress: result, witnesses, hasDrifted };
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
    const query = sweeping(report.topic, stored, this.#isDry);
    const read = await this.#readAndRelay(progress, () =>
      readSnapshot<Misfit>(this.#cursors, progress, skipsLocked, query),
    );
    if (read === undefined) return { progress };
    // Its rows would look as if no table had them. Its repair starts another run.
    if (read.audiences.some(({ hasProblem }) => hasProblem)) return done;
    const audiencesAt = (at: number): typeof read.audiences =>
      read.audiences.filter(({ name }) => tableOfKey(name) === tableOfKey(stored[at]!.key));
    const goes = ([at, , isAdopted]: Misfit): boolean =>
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

  async #read<Found extends Snapshot<unknown>>(
    progress: Progress,
    fetch: () => Promise<Found>,
  ): Promise<Read<Found>> {
    const { port } = this.#cursors;
    const startMs = port.clock.monotonicMs();
    const snapshot = await fetch();
    const ms = Math.ceil(port.clock.monotonicMs() - startMs);
    return { ...snapshot, step: nameOf(progress), ms };
  }

  /**
   * Resolves with the step's snapshot once the rooms have all changes up to it. Resolves with undefined if the plan has
   * changed, or if so many changes wait that other topics have their turn first.
   */
  async #readAndRelay<Found extends Snapshot<unknown>>(
    progress: Progress,
    fetch: () => Promise<Found>,
  ): Promise<Read<Found> | undefined> {
    const { topic } = progress.report;
    const kept = this.#kept as Read<Found> | undefined;
    this.#kept = undefined;
    const read = kept ?? (await this.#read(progress, fetch));
    if (read.revision !== progress.revision) return undefined;
    if (!this.#cursors.guard.admits(topic, read.definitions)) return undefined;
    const options = { topics: [topic], lastPosition: read.position };
    while (!read.isRelayed && (await relay(this.#cursors, this.#tallies, options)).length > 0) {
      if (this.#isDry) continue;
      this.#kept = read;
      return undefined;
    }
    await this.#cursors.log.sync(topic);
    return read;
  }

  async #applyPieces(progress: Progress, read: WalkStep): Promise<Applied> {
    const witnesses: Witness[] = [];
    const occupied: Place[] = [];
    const { report } = progress;
    let counted = { ...progress, report: { ...report, changed: report.changed + read.replaced } };
    let lastPosition = read.position;
    for (const piece of read.rows) {
      const wanted = piece();
      const rows = progress.walk === 'table' ? wanted.filter(isRow).length : 0;
      const applied = await this.#apply(counted, lastPosition, wanted, { rows });
      witnesses.push(...(applied.witnesses ?? []));
      for (const place of applied.occupied) occupied.push(place);
      if (applied.progress === counted) return { progress, witnesses, occupied };
      counted = applied.progress;
      lastPosition += wanted.length;
    }
    return { progress: counted, witnesses, occupied };
  }

  async #apply(
    progress: Progress,
    lastPosition: number,
    wanted: readonly Wanted[],
    { rows = 0, foreign = 0, duplicates = 0 }: Partial<Reconciliation>,
  ): Promise<Applied> {
    const { report } = progress;
    const { topic } = report;
    const changes = wanted.map((it, at): Delivered => ({
      position: lastPosition + 1 + at,
      transaction: '0',
      room: it[0],
      topic,
      key: it[1],
      value: it[2],
      version: it[3],
      author: null,
      isOfTable: true,
      hasMore: false,
      problem: it[4],
    }));
    const delivery = await Delivery.of(this.#cursors, changes);
    const { added, changed, deleted, occupied } = await delivery.compare();
    const isInTime = this.#isDry
      ? !(await delivery.isOvertaken())
      : await delivery.write(this.#tallies);
    const witnesses = delivery.witnesses.get(topic);
    if (!isInTime) return { progress, witnesses, occupied };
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
    return { progress: { ...progress, report: counted }, witnesses, occupied };
  }
}

/** Unlike `Promise.all`, it leaves nothing running when one of them fails. */
async function both<A, B>(first: Promise<A>, second: Promise<B> | B): Promise<[A, B]> {
  await Promise.allSettled([first, second]);
  return [await first, await second];
}

const nameOf = ({ run, audience, walk, after, report }: Progress): string =>
  JSON.stringify([run, report.phase, audience, walk, after]);

/** Whether `odradek.shown` had few rows when the run began, so that most rows of the tables are new to it. A dry run never knows. */
const isCopy = ({ skipsShown }: Progress): boolean => skipsShown === true;

const idsMaxOf = (leastMs = 0, usual = IDS_USUAL): number =>
  2 * leastMs > STEP_MS_WANTED ? IDS_MAX : usual;

function paceAfter(progress: Progress, { characters, ms }: Read<WalkStep>): Partial<Progress> {
  const { idsAtOnce, after, leastMs = Infinity } = progress;
  const least = after === null ? ms : Math.min(leastMs, ms);
  // If each step scans the table, or the link is slow, smaller ones would not be faster.
  const wantedMs = Math.max(STEP_MS_WANTED, 2 * least);
  const inTime = Math.max(IDS_FIRST / idsAtOnce, wantedMs / Math.max(1, ms));
  const factor = Math.min(CHARACTERS_WANTED / (characters + 1), inTime);
  const most = idsMaxOf(least, isCopy(progress) ? IDS_OF_COPY : IDS_USUAL);
  return { idsAtOnce: Math.min(most, Math.ceil(idsAtOnce * factor)), leastMs: least };
}

function nextWalk(
  { audience, walk, report, skipsShown, skipsRooms }: Progress,
  all: Snapshot<unknown>['audiences'],
): Partial<Progress> {
  if (walk === 'table' && !skipsShown && all.some(({ id }) => id === audience))
    return { walk: 'shown', after: null };
  const next = all.find(({ id }) => id > audience);
  return next
    ? { audience: next.id, walk: 'table', after: null, idsAtOnce: IDS_FIRST }
    : { report: { ...report, phase: skipsRooms ? 'done' : 'rooms' } };
}
