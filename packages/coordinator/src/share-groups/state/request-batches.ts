/**
 * Batches requests so that each share coordinator receives fewer, larger ones. Each call of `send` concerns one share
 * partition (a topic partition as read by one share group). Calls for the same coordinator and the same group are
 * combined into one request.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Uuid } from '@odradek/protocol';
import type { SharePartitionKey } from '../partitions/persister.ts';

/** Requests in progress for each coordinator. */
const IN_PROGRESS_MAX = 64;
/** Share partitions in one request. */
const PARTITIONS_MAX = 1_000;
/** Share partitions that wait for one coordinator. Further ones get an error, and are tried again later. */
const WAITING_MAX = 100_000;

interface BatchedRequest<Part> {
  readonly groupId: string;
  readonly topics: { readonly topicId: Uuid; readonly partitions: Part[] }[];
}

interface BatchedReply<Answer> {
  readonly results: readonly {
    readonly topicId: Uuid;
    readonly partitions: readonly Answer[];
  }[];
}

/** After an error the other fields may be missing. */
export type PartitionAnswer<Answer> = Partial<Omit<Answer, 'errorCode'>> & {
  readonly errorCode: ErrorCode;
};

interface Waiting<Part, Answer> {
  readonly topicId: Uuid;
  readonly part: Part;
  readonly resolve: (answer: PartitionAnswer<Answer>) => void;
}

/** The requests for one coordinator. */
interface RequestQueue<Part, Answer> {
  /** By group id. */
  readonly waiting: Map<string, Waiting<Part, Answer>[]>;
  waitingCount: number;
  inProgress: number;
  isScheduled: boolean;
}

export class RequestBatches<
  To extends object,
  Part extends { readonly partition: number },
  Answer extends { readonly partition: number; readonly errorCode: number },
> {
  readonly #ask: (to: To, request: BatchedRequest<Part>) => Promise<BatchedReply<Answer>>;
  readonly #queues = new WeakMap<To, RequestQueue<Part, Answer>>();

  /** `ask` may reject if there is no response. */
  constructor(ask: (to: To, request: BatchedRequest<Part>) => Promise<BatchedReply<Answer>>) {
    this.#ask = ask;
  }

  /** Resolves with the error code NETWORK_EXCEPTION if there is no response. */
  send(
    to: To,
    { groupId, topicId }: SharePartitionKey,
    part: Part,
  ): Promise<PartitionAnswer<Answer>> {
    const queue = this.#queueOf(to);
    return new Promise((resolve) => {
      if (queue.waitingCount >= WAITING_MAX) return resolve(failure(ErrorCode.NETWORK_EXCEPTION));
      const waiting = queue.waiting.get(groupId);
      if (waiting === undefined) queue.waiting.set(groupId, [{ topicId, part, resolve }]);
      else waiting.push({ topicId, part, resolve });
      queue.waitingCount += 1;
      this.#schedule(to, queue);
    });
  }

  #queueOf(to: To): RequestQueue<Part, Answer> {
    const known = this.#queues.get(to);
    if (known !== undefined) return known;
    const queue = { waiting: new Map(), waitingCount: 0, inProgress: 0, isScheduled: false };
    this.#queues.set(to, queue);
    return queue;
  }

  /**
   * Sends in a microtask, so that all calls made until then can be combined. While the coordinator has too many
   * in-flight requests, new calls stay in the queue and are combined later.
   */
  #schedule(to: To, queue: RequestQueue<Part, Answer>): void {
    if (queue.isScheduled || queue.inProgress >= IN_PROGRESS_MAX) return;
    queue.isScheduled = true;
    void Promise.resolve().then(() => {
      queue.isScheduled = false;
      for (const [groupId, waiting] of queue.waiting) {
        if (queue.inProgress >= IN_PROGRESS_MAX) return;
        const batch = waiting.splice(0, PARTITIONS_MAX);
        if (waiting.length === 0) queue.waiting.delete(groupId);
        queue.waitingCount -= batch.length;
        void this.#exchange(to, queue, groupId, batch);
      }
      if (queue.waiting.size > 0) this.#schedule(to, queue);
    });
  }

  async #exchange(
    to: To,
    queue: RequestQueue<Part, Answer>,
    groupId: string,
    batch: readonly Waiting<Part, Answer>[],
  ): Promise<void> {
    queue.inProgress += 1;
    const answers = new Map<string, Answer>();
    try {
      const { results } = await this.#ask(to, requestOf(groupId, batch));
      for (const { topicId, partitions } of results)
        for (const answer of partitions) answers.set(`${topicId}:${answer.partition}`, answer);
    } catch {
      // The requests without an answer get an error below.
    }
    queue.inProgress -= 1;
    for (const { topicId, part, resolve } of batch) {
      const answer = answers.get(`${topicId}:${part.partition}`);
      resolve(
        answer === undefined
          ? failure(ErrorCode.NETWORK_EXCEPTION)
          : { ...answer, errorCode: answer.errorCode as ErrorCode },
      );
    }
    if (queue.waiting.size > 0) this.#schedule(to, queue);
  }
}

export const failure = <Answer>(errorCode: ErrorCode): PartitionAnswer<Answer> =>
  ({ errorCode }) as PartitionAnswer<Answer>;

function requestOf<Part, Answer>(
  groupId: string,
  batch: readonly Waiting<Part, Answer>[],
): BatchedRequest<Part> {
  const topics = new Map<Uuid, Part[]>();
  for (const { topicId, part } of batch) {
    const partitions = topics.get(topicId);
    if (partitions === undefined) topics.set(topicId, [part]);
    else partitions.push(part);
  }
  return {
    groupId,
    topics: [...topics].map(([topicId, partitions]) => ({ topicId, partitions })),
  };
}
