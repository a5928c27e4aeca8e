/** The writes that a handler has given up. Each is a row of the state topic, without its content, which may be erased. */
import { messageOf } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import type { FailedWrite, HandlerFailures } from '../api.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Services } from '../services.ts';
import { isWithdrawn, type HandlerCalls } from './handler-calls.ts';

const FAILURES_MAX = 10_000;
const ERROR_LENGTH_MAX = 500;

interface Stored extends FailedWrite {
  readonly offset: number;
}

const parse = ({ value }: LogRecord): Stored => JSON.parse(utf8Decode(value!)) as Stored;

export class FailedWrites implements HandlerFailures {
  readonly #services: Services;
  readonly #calls: HandlerCalls;
  readonly #ready: () => Promise<void>;
  /** Of the state topic. No page can name it. */
  readonly #room: string;

  constructor(services: Services, calls: HandlerCalls, ready: () => Promise<void>) {
    this.#services = services;
    this.#calls = calls;
    this.#ready = ready;
    this.#room = `\u0000failed/${calls.handler.name}`;
  }

  /** Rejects if there are too many. */
  async add(partition: FollowedPartition, record: LogRecord, cause: unknown): Promise<void> {
    const { logs, serverWriter, clock } = this.#services;
    if ((await this.#offsets()).length >= FAILURES_MAX)
      throw new Error(`the handler has ${FAILURES_MAX} failures: retry or discard some`, { cause });
    const { room, offset } = record;
    const id = idOf(partition, record);
    const error = messageOf(cause).slice(0, ERROR_LENGTH_MAX);
    const stored: Stored = { id, room, offset, error, failedMs: Math.floor(clock.wallTimeMs()) };
    await serverWriter.change(logs.state, this.#room, id, () => utf8Encode(JSON.stringify(stored)));
  }

  async list(): Promise<FailedWrite[]> {
    const state = await this.#state();
    const rows = await state.readAll(Array.from(await this.#offsets()));
    return rows.map(parse).map(({ id, room, error, failedMs }) => ({ id, room, error, failedMs }));
  }

  async retry(id: string): Promise<boolean> {
    const row = await (await this.#state()).row(this.#room, id);
    if (row === undefined) return false;
    const { room, offset } = parse(row);
    const { partition } = this.#services.logs.of(this.#calls.handler.topic.name, room);
    const [record] = (await partition.reach(offset))
      ? (await partition.read(room, [offset])).records
      : [];
    if (!record || idOf(partition, record) !== id || (await isWithdrawn(partition, record)))
      throw new RangeError(`the log does not have the write ${id} any more: discard it`);
    const failure = await this.#calls.call(partition, record, 1);
    if (failure !== undefined) throw failure.error;
    await this.discard(id);
    return true;
  }

  async discard(id: string): Promise<boolean> {
    const { logs, serverWriter } = this.#services;
    if ((await (await this.#state()).row(this.#room, id)) === undefined) return false;
    await serverWriter.change(logs.state, this.#room, id, (value) => value && null);
    return true;
  }

  async #state(): Promise<FollowedPartition> {
    await this.#ready();
    const { partition } = this.#services.logs.state;
    await partition.sync();
    return partition;
  }

  async #offsets(): Promise<ArrayLike<number>> {
    const { partition } = this.#services.logs.state;
    return (await partition.ask((index) => index.rows(this.#room, -1))).offsets;
  }
}
