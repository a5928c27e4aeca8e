/** A room as the app's own server code uses it. */
import { SchemaMismatch, type Topic } from '@odradek/client';
import { lifted } from '@odradek/client/versions';
import { messageOf, rethrowAppError } from '@odradek/ports/errors';
import { checkNoOptions, checkOptions } from '@odradek/ports/options';
import type { AnyTopic, User } from '../../app/rules.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { isEventTable, topicOrTable } from '../../app/tables.ts';
import type { Mutation } from '../../mutations/api.ts';
import type { Preloaded } from '../../preload/format.ts';
import { keyInTable } from '../../queries/tables.ts';
import { editOf } from '../../records/changes.ts';
import { PAGE_RECORDS_MAX } from '../../wire/messages.ts';
import type {
  MutateOptions,
  OnlineMember,
  PreloadOptions,
  RoomReadOptions,
  ServerMessage,
  ServerRecord,
  ServerRoom,
  UpdateOptions,
} from '../api.ts';
import {
  MESSAGE_OPTIONS,
  MUTATE_OPTIONS,
  PRELOAD_OPTIONS,
  READ_OPTIONS,
  UPDATE_OPTIONS,
} from './option-tables.ts';
import type { Services } from '../services.ts';
import { admitMessage, valueIn } from '../admission/app-writes.ts';
import {
  appendEvent,
  callMutation,
  checkUser,
  getRow,
  publishRecord,
  updateRow,
  type Place,
  type RoomParts,
} from './server-rows.ts';
import { selectRows } from './server-queries.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { shapeOf } from '../peers/calls/same-topic.ts';
import type { Written } from '../log/writes/server-writer.ts';
import type { Accepted } from '../log/writes/write.ts';
import { convertInSteps, readRoom } from './owner-reads.ts';
import { checkRoomName } from './room-calls.ts';
import type { NamedEvent } from './room-owner.ts';

const LAST_DEFAULT = 50;

export function topicOf({ app }: Services, topic: { readonly name: string } | string): AnyTopic {
  const name = typeof topic === 'string' ? topic : topic?.name;
  const found = topicOrTable(app, name);
  if (found === undefined)
    throw new RangeError(`the app has no topic ${JSON.stringify(name)}: add it to \`topics\``);
  return found;
}

function checkLast(last: number): void {
  if (!(Number.isInteger(last) && last >= 1 && last <= PAGE_RECORDS_MAX))
    throw new RangeError(`\`last\` is ${last}: use 1 to ${PAGE_RECORDS_MAX}`);
}

const onlyOffset = ({ offset }: Written): { readonly offset: number } => ({ offset });

export class TrustedRoom implements ServerRoom {
  readonly name: string;
  readonly #services: Services;
  readonly #parts: RoomParts;

  constructor(name: string, parts: RoomParts) {
    checkRoomName(name);
    this.name = name;
    this.#services = parts.services;
    this.#parts = parts;
  }

  /** It is not `async`, which saves memory in each of many open calls. `TracedRoom` turns what it throws into a rejection. */
  publish<V>(
    to: Topic<string, V, unknown, unknown> | string,
    message: ServerMessage<NoInfer<V>>,
    ...extra: unknown[]
  ): Promise<{ readonly offset: number }> {
    checkNoOptions('room.publish', extra[0], MESSAGE_OPTIONS, 'put it beside `value`');
    checkOptions('room.publish of a server', message, MESSAGE_OPTIONS, this.#services.warnings);
    const place = this.#placeOf(to);
    const isEventOfTable = isEventTable(place.topic) && valueIn(message.value) != null;
    return (isEventOfTable ? appendEvent : publishRecord)(place, message).then(onlyOffset);
  }

  async get<V>(
    from: Topic<never, never, unknown, V> | string,
    key: string,
  ): Promise<ServerRecord<NonNullable<V>> | undefined> {
    return getRow(this.#placeOf(from), key);
  }

  async update<V>(
    to: Topic<string, V, unknown, unknown> | string,
    key: string,
    fields: unknown,
    options: UpdateOptions = {},
  ): Promise<{ readonly offset: number }> {
    checkOptions('room.update', options, UPDATE_OPTIONS, this.#services.warnings);
    return { offset: (await updateRow(this.#placeOf(to), key, fields, options)).offset };
  }

  async mutate<Sent, Result, U extends User>(
    given: Mutation<Sent, Result>,
    args: Sent,
    options: MutateOptions<U> = {},
  ): Promise<{ readonly offset: number; readonly value: Result }> {
    checkOptions('room.mutate', options, MUTATE_OPTIONS, this.#services.warnings);
    if (typeof given?.encode !== 'function') throw new RangeError('pass a result of mutation()');
    const mutation = this.#services.app.mutations?.get(given.name) ?? given;
    const { offset, value } = await callMutation(
      this.#placeOf(mutation.topic),
      mutation,
      args,
      options,
    );
    return { offset, value: value as Result };
  }

  async read<V>(
    from: Topic<never, never, unknown, V> | string,
    options: RoomReadOptions = {},
  ): Promise<ServerRecord<V>[]> {
    checkOptions('room.read', options, READ_OPTIONS, this.#services.warnings);
    const { last = LAST_DEFAULT, before = Number.MAX_SAFE_INTEGER, onUnfit } = options;
    const topic = topicOf(this.#services, from);
    checkLast(last);
    if (before === null || Number.isNaN(Number(before)))
      throw new RangeError('`before` must be the offset of a record');
    await this.#parts.ready;
    const decode = (records: readonly RoomRecord[]): Promise<ServerRecord<V>[]> =>
      this.#decoded(topic, records, onUnfit);
    const request = { room: this.name, topic: topic.name, last, before };
    return this.#services.calls === undefined
      ? readRoom(this.#services, request, decode)
      : convertInSteps(this.#services, await this.#parts.owner.read(request), decode);
  }

  async #decoded<V>(
    topic: ReturnType<typeof topicOf>,
    records: readonly RoomRecord[],
    onUnfit: RoomReadOptions['onUnfit'],
  ): Promise<ServerRecord<V>[]> {
    const results = await Promise.allSettled(
      records.map(async (record) => {
        const { value } = lifted(topic, record);
        return (value && (await decodeOwnValue(topic.value, value))) as V;
      }),
    );
    return records.flatMap(({ offset, timestampMs, author, key: stored, value: bytes }, at) => {
      const key = topic.keep === 'latest' ? keyInTable(stored!) : stored;
      const result = results[at]!;
      const edit = editOf(records[at]!);
      const edited = edit !== undefined && { editedMs: Number.parseInt(edit) };
      if (result.status === 'fulfilled')
        return { offset, timestampMs, author, key, value: result.value, ...edited };
      const problem = messageOf(result.reason);
      if (onUnfit !== undefined)
        try {
          onUnfit({ offset, timestampMs, author, key, bytes: bytes!, problem });
        } catch (error) {
          rethrowAppError(error);
        }
      else
        this.#services.warnings.warn('`read` leaves out a record that does not fit its topic', {
          ...{ topic: topic.name, room: this.name, key, offset, problem },
        });
      return [];
    });
  }

  async query<Row>(from: { readonly name: string } | string, options: object = {}): Promise<Row[]> {
    const { rows } = await selectRows(this.#placeOf(from), options, Infinity);
    return (await this.#decoded(topicOf(this.#services, from), rows, undefined)) as Row[];
  }

  async count(of: { readonly name: string } | string, options: object = {}): Promise<number> {
    return (await selectRows(this.#placeOf(of), options, 0)).count;
  }

  async preload(
    of: { readonly name: string } | string,
    options: PreloadOptions & { readonly query?: object },
  ): Promise<Preloaded> {
    checkOptions('room.preload', options, PRELOAD_OPTIONS, this.#services.warnings);
    const from = topicOf(this.#services, of);
    checkUser(options?.user);
    const { user, query, last = LAST_DEFAULT } = options;
    checkLast(last);
    await this.#parts.ready;
    const place = { room: this.name, topic: from.name, shape: shapeOf(from) };
    return this.#parts.owner.preload({ ...place, user, last, query });
  }

  async edit<V>(
    of: Topic<string, V, unknown, unknown> | string,
    event: { readonly offset: number },
    edited: NoInfer<V>,
  ): Promise<boolean> {
    const topic = topicOf(this.#services, of);
    if (edited === null) throw new SchemaMismatch('an edit needs a value');
    const content = await admitMessage(this.#services, topic, this.name, null, { value: edited });
    return this.#change(topic, event, content);
  }

  async remove(
    of: Topic<never, never, unknown, unknown> | string,
    event: { readonly offset: number },
  ): Promise<boolean> {
    return this.#change(topicOf(this.#services, of), event, { value: null, headers: [] });
  }

  async erase(
    of: Topic<never, never, unknown, unknown> | string,
    event: { readonly offset: number },
  ): Promise<{ readonly isFound: boolean; readonly isErased: boolean }> {
    return this.#parts.owner.erase(await this.#named(topicOf(this.#services, of), event));
  }

  async #change(
    topic: AnyTopic,
    named: { readonly offset: number },
    content: Accepted,
  ): Promise<boolean> {
    const event = await this.#named(topic, named);
    const mark = await this.#parts.owner.markFor({ ...event, content });
    if (mark === undefined) return false;
    const { offset } = await this.#parts.owner.write({
      ...{ room: this.name, topic: topic.name, key: null, author: null },
      bytes: content.value?.length ?? 0,
      change: { type: 'mark', ...mark },
    });
    return offset >= 0;
  }

  async #named(
    topic: AnyTopic,
    named: { readonly offset: number; readonly timestampMs?: unknown },
  ): Promise<NamedEvent> {
    if (topic.keep === 'latest') throw new RangeError(`${topic.name} has rows, not events`);
    if (!Number.isSafeInteger(named.offset)) throw new RangeError('an event needs its `offset`');
    await this.#parts.ready;
    const timestampMs = typeof named.timestampMs === 'number' ? named.timestampMs : undefined;
    return { room: this.name, topic: topic.name, offset: named.offset, timestampMs };
  }

  members(): OnlineMember[] {
    const members = this.#services.presence.membersOf(this.name);
    return members.map(({ id, user, state }) => ({ id, user, state: JSON.parse(state) }));
  }

  async delete(): Promise<{ readonly isErased: boolean }> {
    await this.#parts.ready;
    return this.#parts.owner.delete({ room: this.name });
  }

  #placeOf(topic: { readonly name: string } | string): Place {
    const { services, owner, order, ready } = this.#parts;
    return { services, owner, order, ready, room: this.name, topic: topicOf(services, topic) };
  }
}
