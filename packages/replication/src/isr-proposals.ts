/**
 * Asks the controller to change the ISR of partitions (AlterPartition). Only one request is in flight at a time. ISR
 * changes that are proposed in the meantime are sent together in the next request, up to a limit. So a thousand
 * partitions do not need a thousand requests.
 */
import type { Clock, Logger } from '@odradek/ports';
import {
  ErrorCode,
  leaderEpoch,
  nodeId,
  type AlterPartitionResponse,
  type Input,
  type NodeId,
  type Uuid,
  type alterPartitionRequest,
} from '@odradek/protocol';
import type { IsrAnswer, IsrProposal } from './cluster-view.ts';
import { partitionKey } from './fetcher/follower-session.ts';

/** The other partitions wait for the next request. */
const PARTITIONS_PER_REQUEST_MAX = 4_000;
const RETRY_PAUSE_MS = 50;

export interface IsrProposalsOptions {
  readonly nodeId: NodeId;
  readonly brokerEpoch: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Sends the request to the active controller. Rejects if there is no answer. */
  readonly send: (request: Input<typeof alterPartitionRequest>) => Promise<AlterPartitionResponse>;
}

interface Pending {
  readonly proposal: IsrProposal;
  readonly answered: (answer: IsrAnswer) => void;
  isAmbiguous: boolean;
}

export class IsrProposals {
  readonly #options: IsrProposalsOptions;
  readonly #pending = new Map<string, Pending>();
  #isSending = false;
  #isStopped = false;
  #pause: ReturnType<Clock['setTimeout']> | undefined;

  constructor(options: IsrProposalsOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * If the controller could not process a proposal, it is sent again after a pause. If the controller refuses a
   * proposal, the leader of the partition gets the error. A new proposal for a partition replaces the old one, because
   * the controller would refuse the old one.
   */
  propose(proposal: IsrProposal, answered: (answer: IsrAnswer) => void): void {
    const key = partitionKey(proposal.topicId, proposal.partition);
    this.#pending.set(key, { proposal, answered, isAmbiguous: false });
    // In a microtask, so that the request takes all proposals of this turn of the event loop.
    if (!this.#isSending && this.#pause === undefined) {
      this.#isSending = true;
      void Promise.resolve().then(() => this.#sendAll());
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#pending.clear();
    if (this.#pause !== undefined) this.#options.clock.clearTimeout(this.#pause);
    this.#pause = undefined;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    this.#pause = undefined;
    while (this.#pending.size > 0 && !this.#isStopped) {
      const isAnswered = await this.#sendOnce();
      if (!isAnswered && !this.#isStopped) {
        this.#pause = this.#options.clock.setTimeout(() => void this.#sendAll(), RETRY_PAUSE_MS);
        break;
      }
    }
    this.#isSending = false;
  }

  /** Returns false if a proposal must be retried after a pause. */
  async #sendOnce(): Promise<boolean> {
    const { send, nodeId: brokerId, brokerEpoch, logger } = this.#options;
    const batch = [...this.#pending].slice(0, PARTITIONS_PER_REQUEST_MAX);
    let response: AlterPartitionResponse;
    try {
      response = await send({ brokerId, brokerEpoch: brokerEpoch(), topics: topicsOf(batch) });
    } catch (error) {
      for (const [, pending] of batch) pending.isAmbiguous = true;
      logger.debug('the controller did not answer an ISR proposal', { error });
      return false;
    }
    if (response.errorCode !== ErrorCode.NONE) return this.#refusedAll(response.errorCode, batch);
    let isAnswered = true;
    const answers = new Map(
      response.topics.flatMap(({ topicId, partitions }) =>
        partitions.map((it) => [partitionKey(topicId, it.partitionIndex), it] as const),
      ),
    );
    for (const [key, pending] of batch) {
      const answer = answers.get(key);
      if (answer === undefined || RETRIED.has(answer.errorCode)) {
        isAnswered = false;
        continue;
      }
      // A newer proposal may have replaced this one.
      if (this.#pending.get(key) !== pending) continue;
      this.#pending.delete(key);
      const { errorCode } = answer;
      if (errorCode !== ErrorCode.NONE) {
        pending.answered({ errorCode, isAmbiguous: pending.isAmbiguous });
        continue;
      }
      pending.answered({
        errorCode,
        leader: nodeId(answer.leaderId),
        leaderEpoch: leaderEpoch(answer.leaderEpoch),
        isr: answer.isr.map(nodeId),
        partitionEpoch: answer.partitionEpoch,
      });
    }
    return isAnswered;
  }

  /** The controller refused the whole request: usually the controller has changed, or this broker registers again. */
  #refusedAll(errorCode: ErrorCode, batch: readonly (readonly [string, Pending])[]): boolean {
    if (errorCode === ErrorCode.REQUEST_TIMED_OUT) {
      // The proposals may still be committed.
      for (const [, pending] of batch) pending.isAmbiguous = true;
    }
    this.#options.logger.debug('the controller refused a request with ISR proposals', {
      errorCode,
    });
    return false;
  }
}

const RETRIED: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_SERVER_ERROR,
]);

const topicsOf = (
  batch: readonly (readonly [string, Pending])[],
): Input<typeof alterPartitionRequest>['topics'] => {
  type Partition = Input<typeof alterPartitionRequest>['topics'][number]['partitions'][number];
  const topics = new Map<Uuid, Partition[]>();
  for (const [, { proposal }] of batch) {
    const { topicId, partition, isr } = proposal;
    const proposed: Partition = {
      partitionIndex: partition,
      leaderEpoch: proposal.leaderEpoch,
      newIsr: isr.map((it) => it.brokerId),
      newIsrWithEpochs: isr,
      partitionEpoch: proposal.partitionEpoch,
    };
    const partitions = topics.get(topicId);
    if (partitions === undefined) topics.set(topicId, [proposed]);
    else partitions.push(proposed);
  }
  return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }));
};
