/**
 * Runs several members of a share group until they have processed all records of a topic. Some members crash on
 * purpose, and new members replace them.
 */
import type { Endpoint, Random } from '@odradek/ports';
import type { Uuid } from '@odradek/protocol';
import { until } from '../support/until.ts';
import { WireClient } from '../support/wire-client.ts';
import { lagOf } from './queue-setup.ts';
import type { QueueLedger } from './queue-ledger.ts';
import { WireShareMember, type Acquired } from './wire-member.ts';

export interface CrewOptions {
  readonly endpoint: Endpoint;
  readonly groupId: string;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly records: number;
  readonly members: number;
  /** A member crashes after this number of requests on average. 0: no member crashes. */
  readonly requestsPerCrash: number;
  /** Whether the members are like Odradek's client. Otherwise they are like Kafka's: each delivery is an attempt. */
  readonly reportsStarts?: boolean;
  readonly random: Random;
  readonly ledger: QueueLedger;
}

export interface CrewResult {
  readonly crashes: number;
  /**
   * Measured from the first acknowledgements until the group had accepted most of the records. The last ones may wait
   * for the end of a long poll.
   */
  readonly recordsPerSecond: number;
}

const MOST = 0.95;
/** A member crashes at a random moment up to this time after it has sent a request. */
const CRASH_DELAY_MS_MAX = 5;

/** Starts the members, and waits until the group has no unfinished record. */
export const emptyQueue = async (options: CrewOptions): Promise<CrewResult> => {
  const { endpoint, groupId, topic, records, ledger } = options;
  const crew = new Crew(options);
  const working = crew.run();
  const done = (): number => ledger.acceptedRecords + ledger.doubtfulRecords;
  const isDone = (share: number) => (): boolean => {
    crew.failIfBroken();
    return done() > 0 && done() >= records * share;
  };
  const client = await WireClient.connect(endpoint);
  const isEmpty = async (): Promise<boolean> => (await lagOf(client, groupId, topic)) === 0;
  await until(isDone(0));
  const [startedAt, before] = [performance.now(), done()];
  // The broker may give up so many records that the members never accept most of them.
  await until(async () => isDone(MOST)() || (await isEmpty()), 300_000);
  const recordsPerSecond = Math.round((done() - before) / ((performance.now() - startedAt) / 1000));
  await until(isEmpty);
  client.close();
  crew.stop();
  await working;
  return { crashes: crew.crashes, recordsPerSecond };
};

class Crew {
  readonly #options: CrewOptions;
  #isOver = false;
  #failure: unknown;
  crashes = 0;

  constructor(options: CrewOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const places = Array.from({ length: this.#options.members }, () => this.#fillPlace());
    await Promise.all(places);
    this.failIfBroken();
  }

  stop(): void {
    this.#isOver = true;
  }

  failIfBroken(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Runs one member at a time. When it has crashed, starts the next one. */
  async #fillPlace(): Promise<void> {
    try {
      while (!this.#isOver) await this.#runMember();
    } catch (error) {
      this.#failure ??= error;
      this.#isOver = true;
    }
  }

  async #runMember(): Promise<void> {
    const { random, ledger, requestsPerCrash } = this.#options;
    const memberId = Buffer.from(random.bytes(16)).toString('base64url');
    const member = await WireShareMember.join({ ...this.#options, memberId });
    await until(() => this.#isOver || member.assigned.length > 0);
    let acquired: readonly Acquired[] = [];
    while (!this.#isOver || acquired.length > 0) {
      const crashes =
        requestsPerCrash > 0 && !this.#isOver && random.uint32() % requestsPerCrash === 0;
      if (crashes) this.crashes += 1;
      // Half of the members crash before they have acknowledged their records, the others while they do it.
      if (crashes && random.uint32() % 2 === 0) return member.crash();
      const fetching = member.fetch(acquired);
      if (crashes) {
        fetching.catch(() => {});
        await sleep(random.uint32() % CRASH_DELAY_MS_MAX);
        ledger.doubt(acquired);
        return member.crash();
      }
      const fetched = await fetching;
      ledger.accept(fetched.confirmed);
      ledger.deliver(fetched.acquired);
      acquired = fetched.acquired;
    }
    await member.leave();
  }
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
