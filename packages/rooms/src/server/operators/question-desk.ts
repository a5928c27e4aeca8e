/** Takes the questions of operators from the control topic, and writes the answers (operator/questions.ts). */
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { tablesOf } from '../../app/tables.ts';
import {
  ANSWER_KEY,
  QUESTION_KEY,
  TICKET_MS,
  isForAllServers,
  type Answer,
  type Present,
} from '../../operator/questions.ts';
import { labelIn } from '../files/labelled-store.ts';
import { isTooLarge } from '../log/log-port.ts';
import type { Services } from '../services.ts';
import type { ControlChannel } from '../log/control-channel.ts';
import { retryPauseMs } from '../waiting.ts';

const QUESTION_BYTES_MAX = 8192;
const ID_LENGTH_MAX = 64;
/** Below what a broker accepts by default. */
const ANSWER_BYTES_MAX = 900 * 1024;
const ERROR_LENGTH_MAX = 1000;
/** Further questions are told that the server is busy. */
const WORKING_MAX = 8;
/** Further questions, calls included, get no answer. */
const OPEN_MAX = 64;
const REMEMBERED_MAX = 10_000;
const APPEND_ATTEMPTS = 6;
const RETRY_MS_MAX = 1000;

export type Fields = Readonly<Record<string, unknown>>;

export class QuestionDesk {
  isReady = false;
  readonly #channel: ControlChannel;
  readonly #services: Services;
  readonly #answer: (question: Fields) => Promise<object>;
  /** When each change was begun, by the id of its question. A producer that retries can write a question twice. */
  readonly #changes = new Map<string, number>();
  #open = 0;
  #working = 0;

  constructor(
    channel: ControlChannel,
    services: Services,
    answer: (question: Fields) => Promise<object>,
  ) {
    this.#channel = channel;
    this.#services = services;
    this.#answer = answer;
    channel.listen(QUESTION_KEY, (value) => {
      this.#take(value).catch((error: unknown) => {
        if (!channel.changes.isClosed)
          services.warnings.warn('a question of an operator gets no answer', { error });
      });
    });
  }

  async #take(value: Uint8Array): Promise<void> {
    if (value.length > QUESTION_BYTES_MAX) throw new RangeError('it is too long');
    const question = JSON.parse(utf8Decode(value)) as Fields | null;
    const { id, type, server } = question ?? {};
    if (typeof id !== 'string' || id.length > ID_LENGTH_MAX) throw new RangeError('it has no id');
    const isForAll = (type === 'call' || isForAllServers(type)) && server === undefined;
    if ((!isForAll && server !== this.#channel.serverId) || this.#changes.has(id)) return;
    if (this.#open >= OPEN_MAX) throw new RangeError('too many questions are open');
    this.#open++;
    try {
      await this.#write({ id, result: await this.#resultOf(id, question!) });
    } catch (error) {
      await this.#write({ id, error: messageOf(error).slice(0, ERROR_LENGTH_MAX) });
    } finally {
      this.#open--;
    }
  }

  async #resultOf(id: string, question: Fields): Promise<object> {
    if (question['type'] === 'call') return this.#present();
    if (!isForAllServers(question['type'])) return this.#work(id, question);
    const { server, peers } = this.#present();
    return { ...(await this.#answer(question)), server, peers };
  }

  #present(): Present {
    return {
      server: this.#channel.serverId,
      ticket: Math.floor(this.#services.clock.monotonicMs()),
      isReady: this.isReady,
      peers: this.#services.presence.peerIds,
      fileStore:
        this.isReady && this.#services.app.hasFiles ? labelIn(this.#services.logs) : undefined,
      topics: Array.from(this.#services.app.topics.values(), ({ name, keep, version }) => ({
        name,
        version,
        hasRows: keep === 'latest',
        ...(this.#services.app.tables?.size && {
          tables: tablesOf(this.#services.app, name).map((it) => ({
            name: it.name,
            version: it.version,
            hasRows: true,
          })),
        }),
      })),
    };
  }

  async #work(id: string, question: Fields): Promise<object> {
    const { type, ticket } = question;
    const nowMs = this.#services.clock.monotonicMs();
    if (!(typeof ticket === 'number' && ticket <= nowMs && nowMs - ticket <= TICKET_MS))
      throw new RangeError('the question has reached the room server too late: try again');
    if (!this.isReady && type !== 'recheck')
      throw new RangeError('the room server is still reading the topics: try again later');
    for (const [earlier, atMs] of this.#changes) {
      if (nowMs - atMs <= TICKET_MS) break;
      this.#changes.delete(earlier);
    }
    if (this.#working >= WORKING_MAX || this.#changes.size >= REMEMBERED_MAX)
      throw new RangeError('the room server is busy with other questions: try again');
    if (type === 'delete' || type === 'recheck') this.#changes.set(id, nowMs);
    this.#working++;
    try {
      return await this.#answer(question);
    } finally {
      this.#working--;
    }
  }

  async #write(answer: Answer): Promise<void> {
    const value = utf8Encode(JSON.stringify(answer));
    if (value.length > ANSWER_BYTES_MAX) throw new RangeError('the answer is too long');
    for (let attempt = 1; ; attempt++)
      try {
        return await this.#channel.append(ANSWER_KEY, value);
      } catch (error) {
        if (attempt === APPEND_ATTEMPTS || isTooLarge(error)) throw error;
        await this.#channel.changes.pause(
          retryPauseMs(this.#services.random, attempt, RETRY_MS_MAX),
        );
      }
  }
}
