/**
 * Runs the events of a simulation one after another, in virtual time. The clock jumps straight from one event to the
 * next, so a simulated hour takes only as long as its events take to compute. All pending promise callbacks run before
 * the next event starts (microtask-queue.ts).
 */
import { EventQueue } from './event-queue.ts';
import type { MicrotaskQueue } from './microtask-queue.ts';
import { Process, type PlannedEvent } from './process.ts';
import type { Trace } from '../trace.ts';

/** More events of the same time than this mean an endless loop. */
const EVENTS_AT_ONCE_MAX = 100_000;

/** Events plan new events for the same time without end. */
export class EndlessEvents extends Error {
  override readonly name = 'EndlessEvents';

  constructor({ kind, process, atMs }: PlannedEvent) {
    super(
      `time does not advance at ${atMs} ms: ${process?.name ?? 'the simulation'} repeats "${kind}"`,
    );
  }
}

export class Scheduler {
  readonly trace: Trace;
  nowMs = 0;
  /** The number of events that have run. */
  eventCount = 0;
  #order = 0;
  /** The number of events that have run at the present time. */
  #eventsNow = 0;
  #processes = 0;
  #held: Promise<unknown> | undefined;
  readonly #queue = new EventQueue();
  readonly #microtasks: MicrotaskQueue;

  constructor(trace: Trace, microtasks: MicrotaskQueue) {
    this.trace = trace;
    this.#microtasks = microtasks;
  }

  startProcess(name: string, machine: string): Process {
    return new Process(++this.#processes, name, machine);
  }

  at(atMs: number, process: Process | undefined, kind: string, run: () => void): PlannedEvent {
    const event = { atMs, order: ++this.#order, process, kind, run };
    this.#queue.push(event);
    return event;
  }

  after(
    delayMs: number,
    process: Process | undefined,
    kind: string,
    run: () => void,
  ): PlannedEvent {
    return this.at(this.nowMs + delayMs, process, kind, run);
  }

  cancel(event: PlannedEvent): void {
    this.#queue.cancel(event);
  }

  /** Never resolves if the process ends first. */
  sleep(delayMs: number, process?: Process): Promise<void> {
    return new Promise((resolve) => this.after(delayMs, process, 'sleep', resolve));
  }

  /** For an event that begins real work, such as on files. No other runs until that has settled. */
  holdUntil(work: Promise<unknown>): void {
    const release = (): void => (this.#held = undefined);
    this.#held = work.then(release, release);
  }

  pause(process: Process): void {
    process.isPaused = true;
  }

  resume(process: Process): void {
    if (!process.isPaused) return;
    process.isPaused = false;
    const { backlog } = process;
    process.backlog = [];
    for (const event of backlog) {
      if (event.run === undefined) continue;
      // The same object, so that the process can still clear it as a timer.
      event.atMs = this.nowMs;
      this.#queue.push(event);
    }
  }

  /** Runs events until `isDone` returns true, or until `untilMs`. Resolves with whether `isDone` returned true. */
  run(untilMs: number, isDone: () => boolean = () => false): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const next = (): void => {
        try {
          for (;;) {
            if (this.#held) return void this.#held.then(() => this.#microtasks.whenDone(next));
            if (isDone()) return resolve(true);
            if (!this.#runNext(untilMs)) return resolve(false);
            if (this.#microtasks.run === undefined) return this.#microtasks.whenDone(next);
            this.#microtasks.run();
          }
        } catch (error) {
          reject(error as Error);
        }
      };
      this.#microtasks.whenDone(next);
    });
  }

  /** Runs one event. Drops events of ended processes. Returns false if there is no event until `untilMs`. */
  #runNext(untilMs: number): boolean {
    for (;;) {
      const event = this.#queue.pop();
      if (event === undefined || event.atMs > untilMs) {
        if (event !== undefined) this.#queue.push(event);
        this.nowMs = untilMs;
        return false;
      }
      const { process, run } = event;
      if (process?.isPaused === true && process.isAlive) {
        process.backlog.push(event);
        continue;
      }
      event.run = undefined;
      if (process?.isAlive === false) continue;
      if (event.atMs > this.nowMs) {
        this.nowMs = event.atMs;
        this.#eventsNow = 0;
      } else if (++this.#eventsNow > EVENTS_AT_ONCE_MAX) throw new EndlessEvents(event);
      this.eventCount += 1;
      this.trace.event(this.nowMs, process, event.kind);
      run!();
      return true;
    }
  }
}
