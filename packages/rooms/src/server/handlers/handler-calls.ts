/** Turns a record into a call of an app's handler. */
import { lifted } from '@odradek/client/versions';
import type { CheckedHandler, HandledWrite, HandlerContext } from '../../app/rules.ts';
import { RESERVED_HEADERS } from '../../records/keys.ts';
import { changeIn, ownerOf } from '../log/change-marks.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { idOf } from '../log/identity.ts';
import type { LogRecord } from '../log/log-record.ts';
import type { Changes } from '../waiting.ts';

/** The handler has thrown or is late, or the record does not fit its topic. */
export interface Failure {
  readonly error: unknown;
  /** Whether another attempt is in vain. */
  readonly isFinal: boolean;
}

/** False for the servers' notes, and for a record without a room. */
export const isWrite = (record: LogRecord): boolean =>
  record.room !== '' &&
  (record.mark === undefined || (changeIn(record)?.type ?? 'erased') !== 'erased');

/** Whether the record's room was deleted or its author erased, although the log may still have it. */
export async function isWithdrawn(
  partition: FollowedPartition,
  record: LogRecord,
): Promise<boolean> {
  const { room, offset, value } = record;
  if (value === null) return false;
  const [deletedAt, { erasedAt }] = await partition.ask((index) =>
    Promise.all([index.deletedAt(room), index.lastChanges(room, ownerOf(record) ?? '')]),
  );
  if (offset < deletedAt) return true;
  if (offset > erasedAt) return false;
  // A row that was written during the erasure stays.
  return !partition.hasRows || (await partition.ask((it) => it.row(room, record.key!))) !== offset;
}

export class HandlerCalls {
  readonly handler: CheckedHandler;
  readonly #room: HandlerContext['room'];
  readonly #changes: Changes;

  /** Closing `changes` ends the wait for all calls. */
  constructor(handler: CheckedHandler, room: HandlerContext['room'], changes: Changes) {
    this.handler = handler;
    this.#room = room;
    this.#changes = changes;
  }

  /** Resolves with undefined if the handler has returned. */
  async call(
    partition: FollowedPartition,
    record: LogRecord,
    attempt: number,
  ): Promise<Failure | undefined> {
    const { timeoutMs } = this.handler;
    let ended: { readonly failure: Failure | undefined } | undefined;
    void this.#call(idOf(partition, record), record, attempt).then((failure) => {
      ended = { failure };
      this.#changes.notify();
    });
    if (await this.#changes.until(() => ended !== undefined, timeoutMs)) return ended!.failure;
    return {
      error: new Error(`the handler has not returned within ${timeoutMs} ms`),
      isFinal: false,
    };
  }

  async #call(id: string, record: LogRecord, attempt: number): Promise<Failure | undefined> {
    let write: HandledWrite<unknown> | undefined;
    try {
      write = await this.#writeOf(id, record);
      await this.handler.handle(write, { attempt, room: this.#room });
      return undefined;
    } catch (error) {
      return { error, isFinal: write === undefined };
    }
  }

  async #writeOf(id: string, record: LogRecord): Promise<HandledWrite<unknown>> {
    const { topic } = this.handler;
    const { room, author, timestampMs } = record;
    const change = changeIn(record);
    const common = {
      ...{ id, room, author, timestampMs },
      key: record.key || null,
      offset: change !== undefined && change.type !== 'erased' ? change.offset : record.offset,
      headers: record.headers.filter(({ key }) => !key.startsWith(RESERVED_HEADERS)),
    };
    const { value: bytes } = lifted(topic, record);
    if (bytes === null) return { ...common, type: 'removed', value: null };
    const value = (await topic.value.decode(bytes)) as object;
    return { ...common, type: change === undefined ? 'written' : 'edited', value };
  }
}
