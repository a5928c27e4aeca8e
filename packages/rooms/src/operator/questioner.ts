/** Puts questions to a room server through the app's control topic (questions.ts), one at a time. */
import {
  BrokerError,
  ClientClosed,
  OutcomeUnknown,
  Producer,
  listOffsets,
  readTopic,
  type Cluster,
} from '@odradek/client';
import {
  ErrorCode,
  utf8Decode,
  utf8Encode,
  uuidFromBytes,
  uuidToBase64,
} from '@odradek/protocol/core';
import { controlTopicOf } from './apps.ts';
import { deadlineIn } from './deadline.ts';
import {
  ANSWER_KEY,
  QUESTION_KEY,
  TICKET_MS,
  type Answer,
  type Exchanges,
  type Present,
  type TypeForAllServers,
} from './questions.ts';

const CALL_MS_MAX = 10_000;
/** A server that is just starting has missed the earlier call. */
const CALL_AGAIN_MS = 2000;
/** How long to wait for the last of the servers. */
const ALL_ANSWERS_MS = 3000;
/** For so long a question for offsets goes to the server that has answered last, without a new call. */
const ACQUAINTED_MS = TICKET_MS / 3;
const WAITING_MAX = 100;
const LATEST = -1;

/** No room server has answered, or the one that was asked has reported a failure. */
export class RoomServerError extends Error {
  override readonly name = 'RoomServerError';
}

export class Questioner {
  readonly #cluster: Cluster;
  readonly #app: string;
  readonly #topic: string;
  readonly #lane: string;
  readonly #producer: Producer;
  #turn: Promise<unknown> = Promise.resolve();
  #last: { readonly present: Present; readonly untilMs: number } | undefined;
  #waiting = 0;
  #isClosed = false;

  constructor(cluster: Cluster, app: string) {
    this.#cluster = cluster;
    this.#app = app;
    this.#topic = controlTopicOf(app);
    this.#lane = cluster.newLane('room-operator');
    // The servers recognise a repeated question themselves.
    this.#producer = new Producer(cluster, {
      idempotent: false,
      deliveryTimeoutMs: cluster.retry.timeoutMs,
      maxBlockMs: cluster.retry.timeoutMs,
    });
  }

  /** Any server that runs, even if it is still reading the app's topics. */
  call(): Promise<Present> {
    return this.#inTurn(() => this.#call(undefined, false));
  }

  /** Asks the server with the id `server`, or else the first that answers. */
  ask<Type extends keyof Exchanges>(
    type: Type,
    fields: Exchanges[Type]['question'],
    server?: string,
  ): Promise<Exchanges[Type]['answer'] & { readonly server: string }> {
    return this.#inTurn(async () => {
      const { clock } = this.#cluster.host;
      const last = this.#last;
      this.#last = undefined;
      if (
        type === 'offsets' &&
        !server &&
        last !== undefined &&
        clock.monotonicMs() < last.untilMs
      ) {
        const { server: id, ticket } = last.present;
        const question = { ...fields, type, server: id, ticket };
        for await (const { result, error } of this.#exchange(question, CALL_AGAIN_MS)) {
          if (error !== undefined) break;
          this.#last = last;
          return { ...(result as Exchanges[Type]['answer']), server: id };
        }
      }
      const untilMs = clock.monotonicMs() + ACQUAINTED_MS;
      const present = await this.#call(server, type !== 'recheck');
      const isChange = type === 'delete' || type === 'recheck';
      // After an error, a change may still be running, but it cannot begin any more.
      const timeoutMs = Math.max(this.#cluster.retry.timeoutMs, isChange ? TICKET_MS : 0);
      const question = { ...fields, type, server: present.server, ticket: present.ticket };
      for await (const { result, error } of this.#exchange(question, timeoutMs)) {
        if (error !== undefined) throw new RoomServerError(error);
        this.#last = { present, untilMs };
        return { ...(result as Exchanges[Type]['answer']), server: present.server };
      }
      const silence = `the room server has not answered within ${timeoutMs / 1000} s`;
      throw isChange
        ? new OutcomeUnknown(`${silence}, so the work may be incomplete: try again`)
        : new RoomServerError(silence);
    });
  }

  /** Asks all servers, and waits until those have answered that any of them knows of. */
  askAll<Type extends TypeForAllServers>(
    type: Type,
    fields: Exchanges[Type]['question'],
  ): Promise<{
    readonly answers: ReadonlyMap<string, Exchanges[Type]['answer']>;
    readonly silent: readonly string[];
  }> {
    return this.#inTurn(async () => {
      const first = await this.#call(undefined, false);
      const silent = new Set([first.server, ...(first.peers ?? [])]);
      const answers = new Map<string, Exchanges[Type]['answer']>();
      for await (const { result, error } of this.#exchange({ ...fields, type }, ALL_ANSWERS_MS)) {
        if (error !== undefined) throw new RoomServerError(error);
        const answer = result as Exchanges[Type]['answer'] & Pick<Present, 'server' | 'peers'>;
        answers.set(answer.server, answer);
        silent.delete(answer.server);
        for (const peer of answer.peers ?? []) if (!answers.has(peer)) silent.add(peer);
        if (silent.size === 0) break;
      }
      if (answers.size === 0)
        throw new RoomServerError('no room server has answered this question: they may be older');
      return { answers, silent: [...silent] };
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#turn;
    this.#cluster.closeLane(this.#lane);
    await this.#producer.close();
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting >= WAITING_MAX)
      throw new RoomServerError('too many questions wait for the room servers');
    this.#waiting++;
    const result = this.#turn.then(work).finally(() => this.#waiting--);
    this.#turn = result.catch(() => {});
    return result.catch((error: unknown) => {
      throw this.#explained(error);
    });
  }

  async #call(server: string | undefined, mustBeReady: boolean): Promise<Present> {
    const timeoutMs = Math.min(CALL_MS_MAX, this.#cluster.retry.timeoutMs);
    const deadline = deadlineIn(this.#cluster.host.clock, timeoutMs);
    let isStarting = false;
    // Answers to an earlier call count, too: a slow server may need longer than one round.
    const call = { id: this.#newId(), from: await this.#end() };
    do
      for await (const { result } of this.#exchange(
        { type: 'call', server },
        CALL_AGAIN_MS,
        call,
      )) {
        const present = result as Present | undefined;
        if (typeof present?.server !== 'string' || !Array.isArray(present.topics)) continue;
        if (present.isReady || !mustBeReady) return present;
        isStarting = true;
      }
    while (!deadline.aborted);
    if (isStarting)
      throw new RoomServerError(
        `the room servers of the app ${this.#app} are still reading its topics: try again later`,
      );
    throw new RoomServerError(
      server === undefined
        ? `no room server of the app ${this.#app} has answered within ${timeoutMs / 1000} s: start the app's server, or a broker or gateway with --app`
        : 'the room server that has begun this list does not answer any more: begin the list again',
    );
  }

  /** Writes a question, and yields its answers until the time is over. */
  async *#exchange(
    question: object,
    timeoutMs: number,
    earlier?: { readonly id: string; readonly from: number },
  ): AsyncGenerator<Answer, void, undefined> {
    if (this.#isClosed) throw new ClientClosed('the operator is closed');
    const { id, from } = earlier ?? { id: this.#newId(), from: await this.#end() };
    await this.#producer.send(this.#topic, {
      key: utf8Encode(QUESTION_KEY),
      value: utf8Encode(JSON.stringify({ ...question, id })),
      partition: 0,
    });
    const signal = deadlineIn(this.#cluster.host.clock, timeoutMs);
    const place = { topic: this.#topic, partitions: [0], from: { offset: from } };
    try {
      for await (const records of readTopic(this.#cluster, { ...place, signal, lane: this.#lane }))
        for (const { key, value } of records) {
          const answer = key && value && utf8Decode(key) === ANSWER_KEY ? parsed(value) : undefined;
          if (answer?.id === id) yield answer;
        }
    } catch (error) {
      if (!(error instanceof ClientClosed && signal.aborted)) throw error;
    }
  }

  async #end(): Promise<number> {
    if (this.#cluster.leaderOf(this.#topic, 0) === undefined)
      await this.#cluster.topic(this.#topic);
    const offset = (await listOffsets(this.#cluster, this.#topic, [0], LATEST)).get(0);
    if (offset !== undefined) return offset;
    throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, { topic: this.#topic });
  }

  #newId(): string {
    return uuidToBase64(uuidFromBytes(this.#cluster.host.random.bytes(16)));
  }

  #explained(cause: unknown): unknown {
    if (!(cause instanceof BrokerError) || cause.code !== ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      return cause;
    return new RoomServerError(
      `to ask the room servers, you need the rights to read and write the topic ${this.#topic}`,
      { cause },
    );
  }
}

/** Another program's record that is not JSON is no answer to this one. */
function parsed(value: Uint8Array): Answer | null | undefined {
  try {
    return JSON.parse(utf8Decode(value)) as Answer | null;
  } catch {
    return undefined;
  }
}
