/**
 * Forwards operations, such as a client's write or the renewal of a session, from a broker's ZooKeeper server to the
 * leader of the metadata quorum. Each operation is a "call", and one request carries a batch of calls.
 */
import type { WorkSlices } from '@odradek/ports';
import type { QuorumMember } from '@odradek/quorum';
import type { Answer, Call, LeaderResponse } from '../leader/calls.ts';

/** Receives undefined if the leader has not answered. The leader may have executed the call nevertheless. */
export type OnAnswer = (answer: Answer | undefined) => void;

export interface LeaderLinkOptions {
  readonly quorum: Pick<QuorumMember, 'reach'>;
  /** Undefined for a link whose calls are cheap, and must never wait. */
  readonly work: WorkSlices | undefined;
  readonly ask: (calls: readonly Call[]) => Promise<LeaderResponse>;
  /** Further calls wait and share the next request. */
  readonly requestsInFlightMax: number;
  readonly onFailure: (error: unknown) => void;
}

/** The leader executes the calls of a request in one step. A larger call has a request of its own. */
const REQUEST_BYTES_MAX = 512 * 1024;
const CALLS_PER_REQUEST_MAX = 2000;

export class LeaderLink {
  readonly #options: LeaderLinkOptions;
  readonly #calls: Call[] = [];
  readonly #listeners: OnAnswer[] = [];
  #inFlight = 0;
  #isScheduled = false;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
  }

  call(call: Call, onAnswer: OnAnswer): void {
    this.#calls.push(call);
    this.#listeners.push(onAnswer);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void Promise.resolve().then(() => {
      this.#isScheduled = false;
      this.#sendWaiting();
    });
  }

  #sendWaiting(): void {
    const { work } = this.#options;
    if (work !== undefined) work.run(this.#sendNext);
    else while (this.#sendNext());
  }

  readonly #sendNext = (): boolean => {
    if (this.#calls.length === 0 || this.#inFlight >= this.#options.requestsInFlightMax)
      return false;
    const countMax = Math.min(this.#calls.length, CALLS_PER_REQUEST_MAX);
    let count = 0;
    for (let bytes = 0; count < countMax && bytes < REQUEST_BYTES_MAX; count++)
      bytes += costOf(this.#calls[count]!);
    void this.#send(this.#calls.splice(0, count), this.#listeners.splice(0, count));
    return true;
  };

  async #send(calls: readonly Call[], listeners: readonly OnAnswer[]): Promise<void> {
    const { quorum, ask, onFailure } = this.#options;
    let answers: readonly Answer[] = [];
    this.#inFlight += 1;
    try {
      const response = await ask(calls);
      // Clients are answered only once this server's own copy of the znode tree contains the changes. So a client can
      // always read its own writes, and receives its watch events before the response.
      await quorum.reach(response.nextOffset);
      ({ answers } = response);
    } catch (error) {
      onFailure(error);
    }
    this.#inFlight -= 1;
    listeners.forEach((onAnswer, index) => onAnswer(answers[index]));
    this.#sendWaiting();
  }
}

/** Each call carries the identities of its client. An ACL with the scheme "auth" repeats them. */
const costOf = ({ bytes, caller }: Call): number =>
  caller.identities.reduce((sum, { id }) => sum + id.length, bytes.length);
