/** Runs the state machine of a followed partition, and keeps what the path of a record asks of it in plain fields. */
import { sharingStates, type Clock } from '@odradek/ports';
import { createActor, fromPromise, toPromise, type Actor } from 'xstate';
import type { Changes } from '../waiting.ts';
import { followedPartitionMachine, type FollowEvent } from './followed-partition.machine.ts';

/** What the states of followed-partition.machine.ts do. */
export interface FollowTasks {
  load(): Promise<void>;
  clear(cause: string): Promise<void>;
  check(): Promise<void>;
  follow(): Promise<void>;
  pause(failures: number): Promise<void>;
  /** Never rejects. */
  expire(): Promise<void>;
  reportFailure(error: unknown, failures: number): void;
}

export class PartitionLife {
  /** False while the store has to be loaded or cleared. */
  isSound = false;
  hasCaughtUp = false;
  /** Whether the store has caught up, and nothing holds writes back. */
  mayWrite = false;
  readonly #actor: Actor<typeof followedPartitionMachine>;

  /** `changes` is notified of each change of the fields. The state machine stops after it is closed. */
  constructor(tasks: FollowTasks, changes: Changes, clock: Clock) {
    const machine = sharingStates(followedPartitionMachine).provide({
      guards: { isClosed: () => changes.isClosed },
      actions: {
        reportFailure: ({ context }, { error }) => tasks.reportFailure(error, context.failures),
      },
      actors: {
        load: fromPromise(() => tasks.load()),
        clear: fromPromise(({ input }) => tasks.clear(input.cause)),
        check: fromPromise(() => tasks.check()),
        follow: fromPromise(() => tasks.follow()),
        pause: fromPromise(({ input }) => tasks.pause(input.failures)),
        expire: fromPromise(() => tasks.expire()),
      },
    });
    this.#actor = createActor(machine, { clock });
    this.#actor.subscribe((state) => {
      // Requests that are still running at the end keep their answers.
      if (state.status !== 'active') return;
      const hasCaughtUp = state.hasTag('servesReads');
      const mayWrite = hasCaughtUp && !state.hasTag('holdsWrites');
      const hasChanged = hasCaughtUp !== this.hasCaughtUp || mayWrite !== this.mayWrite;
      this.isSound = state.hasTag('sound');
      this.hasCaughtUp = hasCaughtUp;
      this.mayWrite = mayWrite;
      if (hasChanged) changes.notify();
    });
  }

  get isExpiring(): boolean {
    return this.#actor.getSnapshot().hasTag('expiring');
  }

  /** Whether the store is being loaded, and no attempt has failed. */
  get isLoading(): boolean {
    const state = this.#actor.getSnapshot();
    return state.matches({ running: { work: 'loading' } }) && state.context.failures === 0;
  }

  /** Whether a task has failed, and no fetch has succeeded since. */
  get isFailing(): boolean {
    return this.#actor.getSnapshot().context.failures > 0;
  }

  /** The reasons for which writes wait. */
  get holds(): readonly string[] {
    return this.#actor.getSnapshot().context.holds;
  }

  send(event: FollowEvent): void {
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send(event);
  }

  /** Resolves when the state machine has stopped. */
  async run(): Promise<void> {
    await toPromise(this.#actor.start());
  }
}
