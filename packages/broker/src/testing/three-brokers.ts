/** Starts a cluster of three brokers for a test. The brokers share one clock, and only the test advances this clock. */
import type { Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { connectionPair } from './connection-pair.ts';
import { prepareTestBroker, type TestBroker, type TestBrokerOptions } from './test-broker.ts';
import { settle } from './turns.ts';

export const NODE_IDS = [1, 2, 3];
const LISTENER = { name: 'PLAINTEXT', host: 'broker', port: 9092 };
const STEP_MS = 10;
const WAIT_MS_MAX = 60_000;

export class ThreeBrokers {
  /** The connections between brokers. `ends` has the two node ids. */
  readonly links: { readonly ends: string; cut(): void }[] = [];
  readonly #clock = new ManualClock();
  readonly #members: readonly TestBroker[];

  constructor(optionsOf: (id: number) => Pick<TestBrokerOptions, 'disk'> = () => ({})) {
    this.#members = NODE_IDS.map((id) =>
      prepareTestBroker({
        ...optionsOf(id),
        clock: this.#clock,
        seed: id,
        config: {
          'node.id': String(id),
          'controller.quorum.voters': NODE_IDS.map((it) => `${it}@node:${it}`).join(','),
        },
        dialPeer: ({ port }) => this.#connect(id, port),
      }),
    );
  }

  member(id: number): TestBroker {
    return this.#members[id - 1]!;
  }

  async start(): Promise<void> {
    const starts = this.#members.map(async ({ broker }) => {
      await broker.recover([LISTENER]);
      await broker.open([LISTENER]);
    });
    await this.finish(Promise.all(starts));
  }

  async stop(): Promise<void> {
    await this.finish(Promise.all(this.#members.map((it) => it.stop())));
  }

  /** Advances the clock until the condition holds, but by at most `maxMs`. Returns whether the condition holds. */
  async advanceUntil(isDone: () => boolean, maxMs = WAIT_MS_MAX): Promise<boolean> {
    for (let ms = 0; ms < maxMs && !isDone(); ms += STEP_MS) {
      this.#clock.advance(STEP_MS);
      await settle(3);
    }
    return isDone();
  }

  /** Advances the clock until the promise settles. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    if (await this.advanceUntil(() => isSettled)) return work;
    throw new Error(`the cluster did not finish within ${WAIT_MS_MAX} ms`);
  }

  #connect(from: number, to: number): Promise<Connection> {
    const pair = connectionPair();
    this.links.push({ ends: `${from}-${to}`, cut: () => pair.cut(new Error('the cable')) });
    this.member(to).broker.acceptPeer(pair.ends[1]);
    return Promise.resolve(pair.ends[0]);
  }
}
