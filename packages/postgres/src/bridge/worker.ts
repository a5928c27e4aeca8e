/** What a bridge does in each state of postgres-bridge.machine.ts. */
import type { AbortSignalLike } from '@odradek/ports';
import type { BridgePort, Changes } from '@odradek/rooms/bridges';
import { appStateOf, type AppState } from '../app-state.ts';
import { inTransaction, literal, type Pool } from '../pool.ts';
import { REFUSE_UNFINISHED_COPY } from '../schema/copies.ts';
import { install, sourceOf } from '../schema/install.ts';
import { upgradeTriggers } from '../upgrade/first-triggers.ts';
import { ReservedConnection, bookkeeping, isLockTimeout } from './connection.ts';
import { Cursors, isDue, type BridgeMemory, type Cursor, type Polled } from './cursors.ts';
import { EarlyHold } from './early-hold.ts';
import { OptionsGuard } from './options-guard.ts';
import { ReadyTopics } from './ready-topics.ts';
import { Rotation } from './rotation.ts';
import { BridgeMetrics } from './status.ts';
import { WATCH_MS_MAX } from './watch.ts';

const STANDBY_POLL_MS = 500;
/** A bridge takes the turn when the same work has waited for this long. */
const STALL_MS = 2000;
/** After so long without a change, a bridge stops watching, and without readers it polls as rarely as a standby. */
const QUIET_MS = 10_000;
/** A table that has been locked for this long holds up the others no more. */
const LOCKED_MS_MAX = 3000;
/** The names of the bridges of 0.3.0, which hold no rooms, do not begin with this. */
const NAME_PREFIX = 'bridge-';

export class Worker {
  readonly sql: ReservedConnection;
  readonly metrics: BridgeMetrics;
  readonly earlyHold: EarlyHold;
  /** Those of the last registration. */
  cursors: Cursors | undefined;
  readonly #port: BridgePort;
  readonly #changes: Changes;
  readonly #pollMs: number;
  readonly #memory: BridgeMemory;
  readonly #app: AppState;
  readonly #name: string;
  #ready: ReadyTopics | undefined;
  #rotation: Rotation | undefined;
  /** Settles when the step that is running has ended. */
  #lastStep: Promise<unknown> = Promise.resolve();
  #wakeups = 0;
  #lockedSinceMs = Infinity;

  constructor(
    pool: Pool,
    port: BridgePort,
    changes: Changes,
    pollMs: number,
    rulesRead: readonly string[] | undefined,
  ) {
    this.sql = new ReservedConnection(pool);
    this.metrics = new BridgeMetrics(port);
    this.#port = port;
    this.#changes = changes;
    this.#pollMs = pollMs;
    this.#app = appStateOf(pool);
    const guard = new OptionsGuard(this.#app.declarations, port);
    this.#memory = { rulesRead, guard };
    this.#app.addServer(port);
    this.earlyHold = new EarlyHold(port, this.#app.declarations, rulesRead);
    this.#name = `${NAME_PREFIX}${port.random.uint32()}-${port.random.uint32()}`;
  }

  /** There is probably something to do. */
  wake(): void {
    this.#wakeups++;
    this.#changes.notify();
  }

  async register(): Promise<void> {
    const { sql } = this;
    // A bridge upgrades the schema, but does not bring back one that was uninstalled.
    const [isInstalled] = await sql.run<[boolean]>(
      "select (to_regclass('odradek.source') is not null)::text as answer",
    );
    if (!isInstalled) {
      // A schema that has been there may be in the middle of a restore.
      if (typeof this.#app.source === 'string')
        await this.#app.setSource('uninstalled', [this.#port]);
      throw new RangeError('the schema odradek is missing: call install() or syncTable()');
    }
    await install(sql);
    await upgradeTriggers(sql, this.#port.logger);
    await sql.run(bookkeeping(`do ${literal(`begin ${REFUSE_UNFINISHED_COPY} end`)}`));
    const source = await inTransaction(sql, sourceOf);
    await this.#app.setSource({ id: source }, [this.#port]);
    const log = this.#port.logOf(source);
    const cursors = new Cursors(sql, this.#port, log, await log.id(), this.#memory);
    await cursors.register();
    const polled = await cursors.poll();
    if (this.cursors?.hasLogRestarted)
      await sql.run(bookkeeping(cursors.requesting('the log has changed')));
    // Other logs count this one as running only while a bridge has the turn.
    if (polled.cursors.some(({ holder }) => holder === null)) await this.takeTurn(cursors);
    await cursors.guard.settle(cursors);
    // The newest server has the newest schemas, and its predecessor may be dead. One whose call is held is an old one.
    if (this.cursors === undefined) {
      if (!cursors.guard.rollCall.hasHeldCalls) await this.takeTurn(cursors);
      await sql.run(bookkeeping(cursors.requesting('rejected rows may fit now', 'has_rejects')));
    }
    const ready = new ReadyTopics(this.#port, log, () => this.wake());
    await ready.start();
    this.metrics.setSource(source);
    this.#ready = ready;
    this.#rotation = new Rotation(cursors, ready, this.metrics);
    this.cursors = cursors;
  }

  async takeTurn(cursors: Cursors): Promise<void> {
    await this.sql.run(
      bookkeeping(cursors.updating(`holder = ${literal(this.#name)}`), cursors.declaringRules()),
    );
  }

  async leaveTurn(): Promise<void> {
    if (this.cursors !== undefined)
      await this.sql.run(
        bookkeeping(this.cursors.updating('holder = null', `holder = ${literal(this.#name)}`)),
      );
  }

  /** Resolves when this bridge has the turn. */
  async standBy(signal: AbortSignalLike, onHealthy: () => void): Promise<void> {
    const cursors = this.cursors!;
    for (let [last, sinceMs] = ['', 0]; !signal.aborted;) {
      this.#ready!.retry();
      const polled = await cursors.poll();
      this.earlyHold.end();
      if (this.#hasTurn(polled)) return;
      onHealthy();
      // A bridge can die between its last reconciliation and the end of the hold.
      const work =
        this.#workOf(polled) || ((await cursors.staleRights.couldRelease()) ? 'hold' : '');
      if (work !== last || work === '') [last, sinceMs] = [work, this.#nowMs()];
      const needsHolder = ({ topic, holder }: Cursor): boolean =>
        holder === null ||
        (!holder.startsWith(NAME_PREFIX) &&
          cursors.staleParents.isLacking(topic) &&
          !cursors.guard.isDisputed(topic));
      if (this.#nowMs() - sinceMs >= STALL_MS || polled.cursors.some(needsHolder))
        return this.takeTurn(cursors);
      await this.#changes.pause(STANDBY_POLL_MS);
    }
  }

  /** Resolves when another bridge has taken the turn. */
  async lead(signal: AbortSignalLike, onHealthy: () => void): Promise<void> {
    const cursors = this.cursors!;
    const rotation = this.#rotation!;
    let busyMs = this.#nowMs();
    /** A snapshot in which there was nothing to do.  */
    let idle: string | undefined;
    let isWatching = false;
    while (!signal.aborted) {
      const wakeups = this.#wakeups;
      this.#ready!.retry();
      if (cursors.guard.hasNewDisputes) await cursors.guard.settle(cursors);
      const snapshot = isWatching ? undefined : await this.sql.snapshot();
      const { isLookDue } = cursors.staleRights;
      if (isWatching || snapshot !== idle || cursors.hasLogRestarted || isLookDue) {
        const polled = await cursors.poll(isWatching ? this.#pollMs : 0);
        if (!this.#hasTurn(polled)) return;
        // A topic can become ready with work to do, although the database has not changed.
        const hasAllTopics = this.#ready!.hasAll;
        const isIdle = this.#workOf(polled) === '';
        if (isIdle && hasAllTopics) idle = snapshot;
        if (!isIdle) busyMs = this.#nowMs();
        const hasMore = await this.step((skipsLocked) => rotation.run(polled, skipsLocked));
        await cursors.staleRights.release(this.#name);
        onHealthy();
        // After work comes the usual pause, in which the commits of a busy database gather for one round.
        isWatching = isIdle && this.#mayWatch(busyMs);
        if (hasMore || isWatching) continue;
      }
      const isQuiet = this.#nowMs() - busyMs > QUIET_MS && !this.#port.mayHaveReaders();
      await this.#changes.until(
        () => this.#wakeups > wakeups,
        Math.max(this.#pollMs, isQuiet ? STANDBY_POLL_MS : 0),
      );
    }
  }

  /** Runs `work` while this bridge writes nothing else. */
  step<T>(work: (skipsLocked: boolean) => Promise<T>): Promise<T> {
    const step = this.#lastStep.then(() => {
      const running = work(this.#nowMs() - this.#lockedSinceMs > LOCKED_MS_MAX);
      return this.cursors?.unlessOutdated(running) ?? running;
    });
    this.#lastStep = step.then(
      () => (this.#lockedSinceMs = Infinity),
      (error: unknown) =>
        (this.#lockedSinceMs = isLockTimeout(error)
          ? Math.min(this.#lockedSinceMs, this.#nowMs())
          : Infinity),
    );
    return step;
  }

  #mayWatch(busyMs: number): boolean {
    const isRecent = this.#nowMs() - busyMs <= QUIET_MS;
    return isRecent && this.#pollMs <= WATCH_MS_MAX && this.#port.mayHaveReaders();
  }

  #hasTurn({ cursors }: Polled): boolean {
    return cursors.some(({ holder }) => holder === this.#name);
  }

  /** Leaves out the topics that are not ready. */
  #workOf({ note, cursors }: Polled): string {
    const ready = this.#ready!;
    return workOf({ note, cursors: cursors.filter(({ topic }) => ready.has(topic)) });
  }

  #nowMs(): number {
    return this.#port.clock.monotonicMs();
  }
}

/** Names the oldest work, or is empty. */
function workOf({ note, cursors }: Polled): string {
  const changes = cursors.flatMap(({ change }) => change ?? []);
  if (changes.length > 0) return `change ${Math.min(...changes)}`;
  if (note !== null) return `note ${note}`;
  return cursors
    .filter(isDue)
    .map(({ progress }) => `step ${progress?.run} ${progress?.steps}`)
    .join();
}
