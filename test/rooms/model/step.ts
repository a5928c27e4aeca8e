/** What the entries of the tables have in common. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import type { Model } from './model.ts';
import type { Site } from './site.ts';

export interface Pair {
  readonly model: Model;
  readonly site: Site;
  /** Notes that an entry of a table has had its effect. */
  count(entry: string): void;
}

/** One generated operation. Its number and its choices stay the same when shrinking drops others. */
export interface Step extends Pair {
  /** Also the id of its write. */
  readonly id: number;
  readonly user: string;
  readonly room: string;
  readonly random: SeededRandom;
  /** Adds to the operation's line in the report. An operation that says nothing has found nothing to do. */
  say(text: string): void;
}

export interface Operation {
  /** How often it is generated, compared with the others. */
  readonly weight: number;
  /** Does the same to the model and to the product. */
  run(step: Step): Promise<void> | void;
}

const QUIET_MS = 1500;
/** Longer than a page takes to find out, after it has connected, which writes were lost. */
const RECOVERY_MS = 8000;
/** Enough for several writes on which a rule throws. */
const PATIENCE_MS = 240_000;

/** Runs the product until its pages have sent all that the model's have. The readers report it if they never do. */
export async function settle({ model, site }: Pair): Promise<void> {
  const { scheduler } = site.world;
  const online = [...site.browsers].filter(([user]) => model.pages.get(user)?.isOnline ?? true);
  const quietMs = online.some(([user]) => model.hasLostWrites(user)) ? RECOVERY_MS : QUIET_MS;
  model.settle();
  const isDone = (): boolean =>
    online.every(([user, { front }]) => {
      const { connection, pending } = front.getSnapshot();
      return connection === 'online' && pending <= pendingOf(model, user);
    });
  const dials = (): string => online.map(([, { page }]) => page.dialedAtMs.length).join();
  const endMs = scheduler.nowMs + PATIENCE_MS;
  while (scheduler.nowMs < endMs && (await scheduler.run(endMs, isDone))) {
    const before = dials();
    await scheduler.run(scheduler.nowMs + quietMs);
    if (isDone() && dials() === before) return;
  }
}

/** At most so many writes of the user are pending. */
export const pendingOf = ({ seats }: Model, user: string): number =>
  seats.flatMap((seat) => (seat.user === user ? [...seat.outbox, ...seat.doomed] : [])).length;
