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

type MemberOptions = Pick<TestBrokerOptions, 'disk' | 'software'>;

export class ThreeBrokers {
  /** The connections between brokers. `ends` has the two node ids. */
  readonly links: { readonly ends: string; cut(): void }[] = [];
  readonly #clock = new ManualClock();
  readonly #members: TestBroker[];
  readonly #running: Set<TestBroker>;
  #starts = 0;

  constructor(optionsOf: (id: number) => MemberOptions = () => ({})) {
    this.#members = NODE_IDS.map((id) => this.#prepare(id, optionsOf(id)));
    this.#running = new Set(this.#members);
  }

  member(id: number): TestBroker {
    return this.#members[id - 1]!;
  }

  async start(): Promise<void> {
    await this.finish(Promise.all(this.#members.map(open)));
  }

  /** Starts a stopped broker again, with its disk. An id above 3 adds a broker that is no voter. */
  async startAgain(id: number, options: MemberOptions = {}): Promise<void> {
    const disk = this.#members[id - 1]?.disk;
    const member = this.#prepare(id, { ...(disk && { disk }), ...options });
    this.#members[id - 1] = member;
    this.#running.add(member);
    await this.finish(open(member)).catch(async (error: unknown) => {
      this.#running.delete(member);
      await member.volume.close();
      throw error;
    });
  }

  async stopOne(id: number): Promise<void> {
    if (this.#running.delete(this.member(id))) await this.finish(this.member(id).stop());
  }

  async stop(): Promise<void> {
    await this.finish(Promise.all([...this.#running].map((it) => it.stop())));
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

  #prepare(id: number, options: MemberOptions): TestBroker {
    return prepareTestBroker({
      ...options,
      clock: this.#clock,
      seed: ++this.#starts,
      config: {
        'node.id': String(id),
        'controller.quorum.voters': NODE_IDS.map((it) => `${it}@node:${it}`).join(','),
        ...(!NODE_IDS.includes(id) && { 'process.roles': 'broker' }),
      },
      dialPeer: ({ port }) => this.#connect(id, port),
    });
  }

  #connect(from: number, to: number): Promise<Connection> {
    if (!this.#running.has(this.member(to))) return Promise.reject(new Error('nobody listens'));
    const pair = connectionPair();
    this.links.push({ ends: `${from}-${to}`, cut: () => pair.cut(new Error('the cable')) });
    this.member(to).broker.acceptPeer(pair.ends[1]);
    return Promise.resolve(pair.ends[0]);
  }
}

async function open({ broker }: TestBroker): Promise<void> {
  await broker.recover([LISTENER]);
  await broker.open([LISTENER]);
}
