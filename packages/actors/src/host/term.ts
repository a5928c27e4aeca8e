/**
 * The time for which one host owns a partition without a failure. It takes turns: run steps in memory, store them in one
 * transaction, and only then start their effects.
 */
import { BrokerError } from '@odradek/client';
import { AbortSource, isFenced, mayRetryTransaction, pause } from '@odradek/client/internals';
import type { AbortSignalLike } from '@odradek/ports';
import type { Signal } from '../step/live-actor.ts';
import type { Resident } from '../step/resident.ts';
import type { KindContext } from './context.ts';
import { Inbox, type Arrival } from './inbox.ts';
import { PartitionGate } from './lanes.ts';
import { Residents } from './residents.ts';
import { batchesOf, startsOf } from './review.ts';
import { Schedule } from './schedule.ts';
import { StateLog } from './state-log.ts';
import { Steps, type Outcome } from './steps.ts';
import { Turn, type Refusal } from './turn.ts';

const TURN_STEPS_MAX = 2000;
const TURN_BYTES_MAX = 4 * 1024 * 1024;
/** Heartbeats and the other partitions need the thread, too. */
const TURN_MS_MAX = 50;
const LOAD_AHEAD = 200;
/** A host that stops waits no longer for the brokers to note that it has not crashed. */
const GIVE_BACK_MS = 2000;
/** A timer of the host does not notice when the wall clock jumps, or the computer sleeps. */
const SLEEP_MS_MAX = 60_000;

/** What a term that has failed tells the next one. */
export interface Lessons {
  isIndexStale: boolean;
  /** So many steps get a transaction each, to find the one that a broker refuses. */
  singleSteps: number;
  /** It applies to the next turn. */
  refusal: Refusal | undefined;
}

type Work =
  | { readonly id: string; readonly signal: Signal }
  | { readonly id: string; readonly untilMs: number }
  | { readonly id: string | undefined; readonly arrival: Arrival };

export class Term {
  storedSteps = 0;
  readonly #context: KindContext;
  readonly #partition: number;
  readonly #lessons: Lessons;
  readonly #stopping: AbortSignalLike;
  readonly #log: StateLog;
  readonly #inbox: Inbox;
  readonly #residents: Residents;
  readonly #schedule: Schedule;
  readonly #gate: PartitionGate;
  /** The ids of the actors that this host cannot run. */
  readonly #blocked = new Set<string>();
  readonly #starts: number | undefined;
  /** Set until all actors have been looked at. */
  #unreviewed: ReturnType<typeof batchesOf> | undefined;
  readonly #signals = new Set<Signal>();
  /** Signals take turns with events and timers, so that neither can starve the other. */
  #isSignalNext = true;
  #latestEventMs = 0;
  #isClosed = false;
  #sleep: AbortSource | undefined;

  static async begin(
    context: KindContext,
    partition: number,
    lessons: Lessons,
    stopping: AbortSignalLike,
  ): Promise<Term> {
    const [log, inbox] = [new StateLog(context, partition), new Inbox(context, partition)];
    try {
      await log.claim(lessons.isIndexStale, stopping);
      lessons.isIndexStale = false;
      await inbox.open(log.index.progress, stopping);
      return new Term(context, partition, lessons, stopping, { log, inbox });
    } catch (error) {
      log.close();
      await inbox.close();
      throw error;
    }
  }

  private constructor(
    context: KindContext,
    partition: number,
    lessons: Lessons,
    stopping: AbortSignalLike,
    { log, inbox }: { readonly log: StateLog; readonly inbox: Inbox },
  ) {
    const { kind, inspect, report, lanes } = context;
    const gate = (this.#gate = new PartitionGate(lanes, this.wake));
    const onSignal = (signal: Signal): void => {
      if (this.#isClosed) return;
      this.#signals.add(signal);
      this.wake();
    };
    this.#context = context;
    this.#partition = partition;
    this.#lessons = lessons;
    this.#stopping = stopping;
    this.#log = log;
    this.#inbox = inbox;
    this.#residents = new Residents(context, log, { kind, inspect, gate, onSignal, report });
    this.#schedule = new Schedule(log.index.due);
    this.#starts = startsOf(kind);
    const isReviewed = this.#starts === undefined || this.#starts === log.index.progress.reviewed;
    if (!isReviewed && this.actors > 0) this.#unreviewed = batchesOf(log.index);
    stopping.addEventListener('abort', this.wake);
  }

  get actors(): number {
    return this.#log.index.offsets.size;
  }

  get actorsInMemory(): number {
    return this.#residents.size;
  }

  get actorsWaiting(): number {
    return this.#blocked.size;
  }

  get nextDueMs(): number {
    return this.#schedule.first?.[0] ?? Infinity;
  }

  get hasRunningEffects(): boolean {
    return this.#residents.busyCount > 0;
  }

  isIdleAt(eventOffset: number): boolean {
    return (
      this.#sleep?.aborted === false &&
      this.#gate.next === undefined &&
      this.#inbox.offset >= eventOffset &&
      this.nextDueMs > this.#nowMs()
    );
  }

  readonly wake = (): void => this.#sleep?.abort(undefined);

  /** Resolves when the term is stopped. */
  async run(): Promise<void> {
    const { clock } = this.#context.cluster.host;
    while (!this.#stopping.aborted) {
      const nowMs = this.#nowMs();
      if (this.#nextWork(nowMs) !== undefined) await this.#takeTurn();
      else if (this.#unreviewed && this.nextDueMs > nowMs && !this.#inbox.hasBacklog)
        await this.#review();
      else if (this.nextDueMs > nowMs || this.#inbox.hasBacklog) await this.#wait();
      else await this.#inbox.findEnd(nowMs, this.#stopping);
      this.#residents.evict(clock.monotonicMs());
    }
    await this.#finishPromises();
    await this.#giveBack();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopping.removeEventListener('abort', this.wake);
    this.#gate.close();
    this.#residents.close();
    this.#log.close();
    await this.#inbox.close();
  }

  /** Makes the next few actors due. That stores only those which have something to start. */
  async #review(): Promise<void> {
    const { cluster, report } = this.#context;
    const ids = this.#unreviewed!.next().value;
    if (ids === undefined) {
      this.#unreviewed = undefined;
      return this.#store(this.#newTurn());
    }
    await this.#residents.load(ids);
    for (const id of ids)
      try {
        const actor = this.#residents.get(id)!;
        if (actor.isActive) this.#schedule.set(id, 0);
        this.#residents.release(actor, cluster.host.clock.monotonicMs());
      } catch (error) {
        // A damaged record must not stop the others.
        report(error);
      }
  }

  /** Only signals get steps now, and the promises that these invoke are left to the next host. */
  async #finishPromises(): Promise<void> {
    const { cluster, grace } = this.#context;
    const leftMs = (): number => grace.untilMs - cluster.host.clock.monotonicMs();
    const hasPromises = (): boolean => {
      for (const { live } of this.#residents.busy) if (live?.effects.hasRunningPromise) return true;
      return false;
    };
    this.#gate.close();
    while (leftMs() > 0 && hasPromises())
      if (this.#signals.size > 0) await this.#takeTurn();
      else await pause(cluster.host, leftMs(), (this.#sleep = new AbortSource())).catch(() => {});
    this.#sleep = undefined;
  }

  /** If this fails, the next host counts a crash for the promises that are aborted now. */
  async #giveBack(): Promise<void> {
    const { host } = this.#context.cluster;
    const ended = new AbortSource();
    const store = async (): Promise<void> => {
      const actors = [...this.#residents.busy];
      while (actors.length > 0 && !ended.aborted) {
        const turn = this.#newTurn();
        while (actors.length > 0 && turn.bytes < TURN_BYTES_MAX) {
          turn.amend(
            actors.pop()!,
            ({ effects }) => effects.all().filter((it) => it.giveBack()).length > 0,
          );
        }
        if (turn.steps === 0) return;
        await this.#store(turn);
      }
    };
    if (this.#residents.busyCount === 0) return;
    await Promise.race([store(), pause(host, GIVE_BACK_MS, ended)]).finally(() =>
      ended.abort(undefined),
    );
  }

  #newTurn(): Turn {
    const { revision } = this.#log.index.progress;
    const { refusal } = this.#lessons;
    return new Turn(this.#context, this.#partition, { revision, nowMs: this.#nowMs(), refusal });
  }

  #nowMs(): number {
    return this.#context.cluster.host.clock.wallTimeMs() + this.#context.time.aheadMs;
  }

  /**
   * Events and timers take their steps in the order of their times. So a payment that came in time is not overtaken by
   * its timeout, however long there was no host.
   */
  #nextWork(nowMs: number): Work | undefined {
    const [signal] = this.#signals;
    if (this.#stopping.aborted || (signal !== undefined && this.#isSignalNext))
      return signal && { id: signal.live.address.id, signal };
    const arrival = this.#inbox.peek();
    if (arrival !== undefined) {
      const sentMs = Math.min(nowMs, arrival.record.timestampMs + this.#context.time.aheadMs);
      this.#latestEventMs = Math.max(this.#latestEventMs, sentMs);
    }
    const takenMs = Math.max(this.#latestEventMs, this.#inbox.completeMs);
    const untilMs = Math.min(nowMs, takenMs);
    const admitted = this.#gate.next;
    if (admitted !== undefined) return { id: admitted, untilMs };
    const due = this.#schedule.first;
    if (due !== undefined && due[0] <= untilMs) return { id: due[1], untilMs };
    if (arrival !== undefined) return { id: arrival.id, arrival };
    return signal && { id: signal.live.address.id, signal };
  }

  async #wait(): Promise<void> {
    const { clock } = this.#context.cluster.host;
    const dueMs = this.#inbox.hasBacklog ? Infinity : this.nextDueMs;
    const delayMs = Math.min(
      dueMs === Infinity ? dueMs : Math.min(SLEEP_MS_MAX, dueMs - this.#nowMs()),
      this.#residents.nextEvictionMs - clock.monotonicMs(),
    );
    const sleep = (this.#sleep = new AbortSource());
    const timer =
      delayMs === Infinity ? undefined : clock.setTimeout(this.wake, Math.max(0, delayMs));
    await this.#inbox.wait(sleep);
    this.#sleep = undefined;
    if (timer !== undefined) clock.clearTimeout(timer);
  }

  async #takeTurn(): Promise<void> {
    const { cluster, report } = this.#context;
    const turn = this.#newTurn();
    await this.#fill(turn, turn.nowMs);
    if (turn.steps > 0) await this.#store(turn);
    this.#context.counts.steps += turn.steps;
    this.#context.counts.setAside += turn.setAsideCount;
    for (const error of turn.reports) report(error);
    const usedMs = cluster.host.clock.monotonicMs();
    for (const actor of turn.used) {
      actor.live?.startEffects();
      this.#residents.release(actor, usedMs);
    }
  }

  async #fill(turn: Turn, nowMs: number): Promise<void> {
    const { clock } = this.#context.cluster.host;
    const endMs = clock.monotonicMs() + TURN_MS_MAX;
    const stepsMax = this.#lessons.singleSteps > 0 ? 1 : TURN_STEPS_MAX;
    const steps = new Steps(this.#context, turn, this.#inbox);
    for (let count = 0; count < TURN_STEPS_MAX; count++) {
      const work = this.#nextWork(nowMs);
      if (work === undefined) return;
      let actor = work.id === undefined ? undefined : this.#residents.get(work.id);
      if (work.id !== undefined && actor === undefined) {
        const upcoming = [
          ...this.#gate.upcoming(LOAD_AHEAD),
          ...this.#inbox.upcoming(LOAD_AHEAD),
          ...this.#schedule.upcoming(nowMs, LOAD_AHEAD),
        ];
        await this.#residents.load([work.id, ...upcoming]);
        actor = this.#residents.get(work.id);
      }
      if (actor !== undefined) turn.used.add(actor);
      let outcome = this.#do(steps, work, actor);
      if (outcome instanceof Promise) outcome = await outcome;
      if (actor !== undefined) this.#afterWork(actor);
      if (outcome === 'later') return;
      // Its own step may have freed the place that it waits for. Then it has to get in line again.
      if ('untilMs' in work && this.#gate.passOn(work.id)) this.#schedule.set(work.id, 0);
      if ('signal' in work) this.#signals.delete(work.signal);
      else if ('arrival' in work) this.#inbox.shift();
      this.#isSignalNext = !('signal' in work);
      if (turn.steps >= stepsMax || turn.bytes >= TURN_BYTES_MAX || clock.monotonicMs() >= endMs)
        return;
    }
  }

  #afterWork(actor: Resident): void {
    actor.afterUse();
    this.#schedule.set(actor.id, actor.wakeMs);
    if (actor.isBlocked) this.#blocked.add(actor.id);
    else if (this.#blocked.size > 0) this.#blocked.delete(actor.id);
  }

  #do(steps: Steps, work: Work, actor: Resident | undefined): Outcome {
    if ('signal' in work) return steps.receive(actor!, work.signal);
    if ('untilMs' in work) return steps.wake(actor!, work.untilMs);
    return actor === undefined ? steps.misplace(work.arrival) : steps.take(actor, work.arrival);
  }

  async #store({ changed, outgoing, revision, steps, lastStep }: Turn): Promise<void> {
    const lessons = this.#lessons;
    const { topicId: eventsTopicId, offset: eventOffset, lastEvent } = this.#inbox;
    const reviewed = this.#unreviewed ? undefined : this.#starts;
    const progress = { eventsTopicId, eventOffset, revision, lastEvent, reviewed };
    try {
      await this.#log.store([...changed], outgoing, progress);
    } catch (error) {
      const isRefusal =
        error instanceof BrokerError && !mayRetryTransaction(error) && !isFenced(error);
      if (isRefusal && error.topic !== undefined) {
        lessons.singleSteps = Math.max(lessons.singleSteps, steps);
        lessons.refusal = steps === 1 ? { topic: error.topic, error, step: lastStep } : undefined;
      }
      throw error;
    }
    lessons.singleSteps = Math.max(0, lessons.singleSteps - 1);
    lessons.refusal = undefined;
    this.storedSteps += steps;
    this.#context.onProgress(this.#partition, eventOffset);
  }
}
