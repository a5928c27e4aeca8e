/** A room as the app's own server code uses it. */
import { SchemaMismatch, type Topic } from '@odradek/client';
import { lifted } from '@odradek/client/versions';
import { messageOf, rethrowAppError } from '@odradek/ports/errors';
import { checkNoOptions, checkOptions } from '@odradek/ports/options';
import type { AnyTopic, User } from '../../app/rules.ts';
import { decodeOwnValue } from '../../records/own-value.ts';
import { isEventTable, storingTopicOf } from '../../app/tables.ts';
import type { FileRef } from '../../files/reference.ts';
import type { Mutation } from '../../mutations/api.ts';
import type { Preloaded } from '../../preload/format.ts';
import { callOf } from '../../mutations/call.ts';
import type { QueryOptions } from '../../queries/api.ts';
import type { Groups, TotalsOptions } from '../../queries/totals/api.ts';
import { checkedTotalsOf } from '../../queries/totals/selection.ts';
import { groupsOf } from '../../queries/totals/tally.ts';
import { splitWith, type Planned } from '../../queries/relations/option.ts';
import { withRelated } from '../../queries/relations/plan.ts';
import type { Branch } from '../../queries/relations/steps.ts';
import { PAGE_LIMIT, selectionOf } from '../../queries/selection.ts';
import { keyInTable } from '../../queries/tables.ts';
import { withoutHidden } from '../../records/hidden-fields.ts';
import { decodeRecords } from '../../wire/records.ts';
import { isNewer } from '../admission/gate.ts';
import { newerRowsError } from '../readers/select-once.ts';
import { editOf } from '../../records/changes.ts';
import type {
  MutateOptions,
  OnlineMember,
  PreloadOptions,
  RoomReadOptions,
  ServerMessage,
  ServerQueryOptions,
  ServerRecord,
  ServerRoom,
  UpdateOptions,
} from '../api.ts';
import {
  ATTACH_FILE_OPTIONS,
  MESSAGE_OPTIONS,
  MUTATE_OPTIONS,
  PRELOAD_OPTIONS,
  READ_FILE_OPTIONS,
  READ_OPTIONS,
  UPDATE_OPTIONS,
  USER_OPTIONS,
  serverQueryOptions,
} from './option-tables.ts';
import { checkRight } from '../readers/select-once.ts';
import type { Services } from '../services.ts';
import { admitMessage, encodeUpdate, valueIn } from '../admission/app-writes.ts';
import type { CallOrder } from './call-order.ts';
import type { RoomRecord } from '../../records/room-record.ts';
import { shapeOf } from '../peers/calls/same-topic.ts';
import type { Written } from '../log/writes/server-writer.ts';
import type { Accepted } from '../log/writes/write.ts';
import { convertInSteps, readRoom } from './owner-reads.ts';
import type { AttachFileOptions, FileSource, FileStream, ReadFileOptions } from './file-api.ts';
import {
  checkAuthor,
  checkLast,
  checkUser,
  checkedKey,
  namesUser,
  storedKeyIn,
  topicOf,
  userIn,
} from './room-arguments.ts';
import { attachFile, readFile } from './room-files.ts';
import { checkRoomName } from './room-calls.ts';
import type { NamedEvent, RoomOwner } from './room-owner.ts';

const LAST_DEFAULT = 50;

/** What all rooms of a server share. */
export interface RoomParts {
  readonly services: Services;
  readonly owner: RoomOwner;
  readonly order: CallOrder;
  readonly ready: Promise<void>;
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
    const { services, owner, order } = this.#parts;
    const topic = topicOf(services, to);
    const { name } = storingTopicOf(topic);
    const { key: given = null, author = null, idempotencyKey } = message;
    const makesKey = isEventTable(topic) && valueIn(message.value) != null;
    if (makesKey && given !== null)
      throw new RangeError(`${topic.name} makes the keys of its events: leave out \`key\``);
    // The owner makes the key of a table's event. For the gate, '0' stands in for it.
    const key = storedKeyIn(topic, makesKey ? '0' : given);
    checkAuthor(author);
    const admitted = admitMessage(services, topic, this.name, key, message);
    const submit = (content: Accepted): Promise<Written> =>
      owner.write({
        room: this.name,
        topic: makesKey ? topic.name : name,
        key: makesKey ? null : key,
        author,
        idempotencyKey,
        bytes: content.value?.length ?? 0,
        change: { type: makesKey ? 'event of table' : 'record', content },
      });
    return order.run(name, this.name, admitted, submit).then(onlyOffset);
  }

  async get<V>(
    from: Topic<never, never, unknown, V> | string,
    key: string,
    options?: ServerQueryOptions,
  ): Promise<ServerRecord<NonNullable<V>> | undefined> {
    checkOptions('room.get', options, USER_OPTIONS, this.#services.warnings);
    const user = userIn(options);
    const topic = topicOf(this.#services, from);
    const request = {
      room: this.name,
      topic: storingTopicOf(topic).name,
      key: checkedKey(topic, key),
    };
    await this.#beforeRead(topic);
    const row = user
      ? (await this.#parts.owner.select(this.#requestOf(topic, { key, user }, Infinity))).rows[0]
      : await this.#parts.owner.get(request);
    if (row === undefined) return undefined;
    const { offset, timestampMs, author } = row;
    const value = (await decodeOwnValue(topic.value, lifted(topic, row).value!)) as NonNullable<V>;
    return { offset, timestampMs, author, key, value: withoutHidden(value, row) };
  }

  async update<V>(
    to: Topic<string, V, unknown, unknown> | string,
    key: string,
    fields: unknown,
    options: UpdateOptions = {},
  ): Promise<{ readonly offset: number }> {
    checkOptions('room.update', options, UPDATE_OPTIONS, this.#services.warnings);
    const { author = null, idempotencyKey } = options;
    const topic = topicOf(this.#services, to);
    const storedKey = checkedKey(topic, key);
    checkAuthor(author);
    const encoded = encodeUpdate(topic, this.name, storedKey, fields);
    const { offset } = await this.#parts.order.run(encoded.topic, this.name, encoded, (update) =>
      this.#parts.owner.write({
        room: this.name,
        topic: topic.name,
        shape: shapeOf(topic),
        key: storedKey,
        author,
        idempotencyKey,
        bytes: update.value!.length,
        change: { type: 'update', update },
      }),
    );
    return { offset };
  }

  async mutate<Sent, Result, U extends User>(
    given: Mutation<Sent, Result>,
    args: Sent,
    options: MutateOptions<U> = {},
  ): Promise<{ readonly offset: number; readonly value: Result }> {
    checkOptions('room.mutate', options, MUTATE_OPTIONS, this.#services.warnings);
    if (typeof given?.encode !== 'function') throw new RangeError('pass a result of mutation()');
    const { services, owner, order } = this.#parts;
    const { user, idempotencyKey } = options;
    const listed = services.app.mutations?.get(given.name);
    const mutation = listed ?? given;
    const topic = topicOf(services, mutation.topic);
    if (user !== undefined) checkUser(user);
    const unlisted = listed === undefined ? given : undefined;
    const { offset, value } = await order.run(
      topic.name,
      this.name,
      mutation.encode(args),
      ({ body }) =>
        owner.write({
          ...{
            room: this.name,
            topic: topic.name,
            shape: shapeOf(topic),
            key: null,
            idempotencyKey,
          },
          author: user?.id ?? null,
          bytes: body.length,
          change: { type: 'mutation', call: callOf(decodeRecords(body)[0]!)!, user, unlisted },
        }),
    );
    return { offset, value: value as Result };
  }

  async read<V>(
    from: Topic<never, never, unknown, V> | string,
    options: RoomReadOptions = {},
  ): Promise<ServerRecord<V>[]> {
    checkOptions('room.read', options, READ_OPTIONS, this.#services.warnings);
    const { last = LAST_DEFAULT, before = Number.MAX_SAFE_INTEGER, onUnfit } = options;
    const user = userIn(options);
    const topic = topicOf(this.#services, from);
    checkLast(last);
    if (before === null || Number.isNaN(Number(before)))
      throw new RangeError('`before` must be the offset of a record');
    await this.#beforeRead(topic);
    const decode = (records: readonly RoomRecord[]): Promise<ServerRecord<V>[]> =>
      this.#decoded(topic, records, onUnfit);
    const request = { room: this.name, topic: topic.name, last, before };
    if (user !== undefined) {
      const shown = await this.#parts.owner.readAs({ ...request, shape: shapeOf(topic), user });
      return convertInSteps(this.#services, shown, decode);
    }
    return this.#services.calls === undefined
      ? readRoom(this.#services, request, decode)
      : convertInSteps(this.#services, await this.#parts.owner.read(request), decode);
  }

  async #decoded<V>(
    topic: ReturnType<typeof topicOf>,
    records: readonly RoomRecord[],
    onUnfit: RoomReadOptions['onUnfit'],
  ): Promise<ServerRecord<V>[]> {
    if (onUnfit === undefined && records.some((it) => isNewer(topic, it)))
      throw newerRowsError({ room: this.name, table: topic });
    const results = await Promise.allSettled(
      records.map(async (record) => {
        const { value } = lifted(topic, record);
        return withoutHidden(value && (await decodeOwnValue(topic.value, value)), record) as V;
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
    const table = topicOf(this.#services, from);
    const [own, planFor] = splitWith(table, options, serverQueryOptions());
    const request = this.#requestOf(table, own, Infinity);
    const plan = planFor(request.selection);
    const branches = plan && this.#branchesOf(plan);
    await this.#beforeRead(table);
    const { owner } = this.#parts;
    const decode = (of: AnyTopic, rows: readonly RoomRecord[]): Promise<ServerRecord<unknown>[]> =>
      this.#decoded(topicOf(this.#services, of), rows, undefined);
    if (!branches) return (await decode(table, (await owner.select(request)).rows)) as Row[];
    const named = plan.branches.filter(({ name }) => name !== undefined);
    const answer = await owner.selectRelated({
      ...request,
      selection: { ...request.selection, ...(plan.sieve && { sieve: plan.sieve }) },
      branches: branches.slice(0, named.length),
    });
    const found = named.map(() => new Map<string, ServerRecord<unknown>[] | number>());
    for (const [at, { relation }] of named.entries())
      for (const {
        rows,
        summary: [link, count],
      } of answer.related[at]!)
        found[at]!.set(link, typeof count === 'number' ? count : await decode(relation.of, rows));
    const rows = await decode(table, answer.own.rows);
    return withRelated(plan.branches, rows, (at, link) => found[at]!.get(link) ?? []) as Row[];
  }

  /** The relations as data for the server that has the room. */
  #branchesOf({ branches, mismatch }: Planned): Branch[] {
    if (mismatch !== undefined) throw new RangeError(mismatch);
    for (const { relation } of branches) topicOf(this.#services, relation.of);
    return branches.map(({ step, above }) => ({ step, above }));
  }

  async count(of: { readonly name: string } | string, options: object = {}): Promise<number> {
    const table = topicOf(this.#services, of);
    const request = this.#requestOf(table, options, 0);
    await this.#beforeRead(table);
    return (await this.#parts.owner.select(request)).count;
  }

  async totals(of: { readonly name: string } | string, options: object = {}): Promise<Groups> {
    const table = topicOf(this.#services, of);
    checkOptions(`a query of ${table.name}`, options, {
      ...serverQueryOptions(),
      by: 'any',
      sum: 'any',
    });
    const { user: _, ...asked } = options as TotalsOptions & ServerQueryOptions;
    const user = userIn(options);
    const { selection, mismatch } = checkedTotalsOf(table, asked);
    if (mismatch !== undefined) throw new RangeError(mismatch);
    await this.#beforeRead(table);
    const place = { room: this.name, topic: table.name, shape: shapeOf(table) };
    const { groups } = await this.#parts.owner.select({ ...place, selection, user });
    return groupsOf(selection.grouping!, groups!);
  }

  /** For each read that a rule could make (rechecks/holds.ts). */
  #beforeRead(topic: AnyTopic): Promise<void> {
    this.#services.holds.noteRead(storingTopicOf(topic).name);
    return this.#parts.ready;
  }

  /** `usualLimit` is 0 for a count. */
  #requestOf(
    table: AnyTopic,
    options: QueryOptions & ServerQueryOptions,
    usualLimit: number,
  ): Parameters<RoomOwner['select']>[0] {
    checkOptions(`a query of ${table.name}`, options, serverQueryOptions());
    const { user: _, ...query } = options;
    const user = userIn(options);
    const selection = selectionOf(table, query, usualLimit);
    return { room: this.name, topic: table.name, shape: shapeOf(table), selection, user };
  }

  async preload(
    of: { readonly name: string } | string,
    options: PreloadOptions & { readonly query?: object },
  ): Promise<Preloaded> {
    checkOptions('room.preload', options, PRELOAD_OPTIONS, this.#services.warnings);
    const from = topicOf(this.#services, of);
    checkUser(options?.user);
    const { user, last = LAST_DEFAULT } = options;
    const [query, planFor] = splitWith(from, options.query);
    const plan =
      query === options.query ? undefined : planFor(selectionOf(from, query, PAGE_LIMIT));
    const relations = plan && { branches: this.#branchesOf(plan), sieve: plan.sieve };
    checkLast(last);
    await this.#parts.ready;
    const place = { room: this.name, topic: from.name, shape: shapeOf(from) };
    return this.#parts.owner.preload({ ...place, user, last, query, ...relations });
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
    const named = this.#named(topicOf(this.#services, of), event);
    return this.#services.storeWaits.warnIfLate(named.then((it) => this.#parts.owner.erase(it)));
  }

  async #change(
    topic: AnyTopic,
    named: { readonly offset: number; readonly author?: unknown },
    content: Accepted,
  ): Promise<boolean> {
    const event = await this.#named(topic, named);
    const eventAuthor = typeof named.author === 'string' ? named.author : undefined;
    const mark = await this.#parts.owner.markFor({ ...event, eventAuthor, content });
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
    named: { readonly offset: number; readonly timestampMs?: unknown; readonly write?: unknown },
  ): Promise<NamedEvent> {
    if (topic.keep === 'latest') throw new RangeError(`${topic.name} has rows, not events`);
    if (!Number.isSafeInteger(named.offset)) throw new RangeError('an event needs its `offset`');
    await this.#parts.ready;
    const timestampMs = typeof named.timestampMs === 'number' ? named.timestampMs : undefined;
    const write = typeof named.write === 'string' ? named.write : undefined;
    return { room: this.name, topic: topic.name, offset: named.offset, timestampMs, write };
  }

  async attach(body: FileSource, options: AttachFileOptions): Promise<FileRef> {
    checkOptions('room.attach', options, ATTACH_FILE_OPTIONS, this.#services.warnings);
    await this.#parts.ready;
    return attachFile(this.#services, this.name, body, options);
  }

  async readFile(file: FileRef, options: ReadFileOptions = {}): Promise<FileStream> {
    checkOptions('room.readFile', options, READ_FILE_OPTIONS, this.#services.warnings);
    const user = userIn(options);
    await this.#parts.ready;
    return readFile(this.#services, this.name, file, options, user);
  }

  members(options: { readonly user: User }): Promise<OnlineMember[]>;
  members(): OnlineMember[];
  members(options?: ServerQueryOptions): OnlineMember[] | Promise<OnlineMember[]> {
    checkOptions('room.members', options, USER_OPTIONS, this.#services.warnings);
    if (namesUser(options)) return this.#membersFor(options!);
    const members = this.#services.presence.membersOf(this.name);
    return members.map(({ id, user, state }) => ({ id, user, state: JSON.parse(state) }));
  }

  async #membersFor(options: ServerQueryOptions): Promise<OnlineMember[]> {
    const user = userIn(options)!;
    await this.#parts.ready;
    await checkRight(this.#services, user, this.name);
    return this.members();
  }

  async delete(): Promise<{ readonly isErased: boolean }> {
    const { ready, owner } = this.#parts;
    return this.#services.storeWaits.warnIfLate(
      ready.then(() => owner.delete({ room: this.name })),
    );
  }
}
