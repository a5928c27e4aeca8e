/**
 * The writes that were put aside for a replaced app (own-app.ts) have no lanes, so no review reaches them. This asks the
 * present app whether it has erased their author or deleted their room.
 */
import { DENIED_MS } from '../../wire/messages.ts';
import type { FencedStorage } from '../storage/fenced-storage.ts';
import { FORMER_APP, laneKeyOf, type FormerApp, type KeptWrite } from '../storage/format.ts';
import { Timer } from '../timer.ts';
import type { Context } from './part.ts';

const PAUSE_MS = 1_000;
/** The present app may have no record of the user, and then sends no news of an erasure. */
const ROUND_MS = 600_000;

export class FormerAppReview {
  readonly #context: Pick<Context, 'clock' | 'server'>;
  readonly #storage: FencedStorage;
  readonly #timer: Timer;
  /** By `laneKeyOf`, what this round has asked about. Undefined while there is no connection. */
  #asked: Set<string> | undefined;

  constructor(context: Pick<Context, 'clock' | 'server'>, storage: FencedStorage) {
    this.#context = context;
    this.#storage = storage;
    this.#timer = new Timer(context.clock);
  }

  start(): void {
    if (this.#context.server.welcome!.verifies) this.#after(PAUSE_MS, (this.#asked = new Set()));
  }

  stop(): void {
    this.#asked = undefined;
    this.#timer.clear();
  }

  #after(delayMs: number, asked: Set<string>): void {
    if (asked === this.#asked)
      this.#timer.set(delayMs, () => this.#next(asked).catch(() => this.#after(ROUND_MS, asked)));
  }

  async #next(asked: Set<string>): Promise<void> {
    const { clock, server } = this.#context;
    const [former, writes] = (await this.#storage.transact('read', (all) =>
      all.list(FORMER_APP),
    )) as [FormerApp?, KeptWrite[]?];
    if (!writes?.length || asked !== this.#asked) return;
    if (former!.untilMs < clock.wallTimeMs())
      return this.#storage.transact('relaxed', async (all) => all.clear(FORMER_APP));
    const lane = writes.find((write) => !asked.has(laneKeyOf(write)));
    if (lane === undefined) {
      asked.clear();
      return this.#after(ROUND_MS, asked);
    }
    const { room, topic } = lane;
    asked.add(laneKeyOf(lane));
    const voidUpToMs = await new Promise<number | false | undefined>((resolve) =>
      server.request({ type: 'verify', room, topic, receipts: [] }, (answer) =>
        resolve(answer.type === 'verified' && answer.voidUpToMs),
      ),
    );
    // Earlier servers give the largest time for a denied room. But an empty app also denies rooms because it has no members.
    if (voidUpToMs && voidUpToMs < DENIED_MS)
      await this.#storage.transact('relaxed', async (all) => {
        const stored = (await all.get(FORMER_APP, 1)) as KeptWrite[] | undefined;
        const stays = (write: KeptWrite): boolean =>
          laneKeyOf(write) !== laneKeyOf(lane) || write.receipt[2] > voidUpToMs;
        if (stored) all.put(FORMER_APP, 1, stored.filter(stays));
      });
    this.#after(PAUSE_MS, asked);
  }
}
