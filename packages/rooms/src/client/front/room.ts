import type { OutgoingMessage, WaitOptions } from '@odradek/client';
import { whenKnown, type MaybePromise } from '@odradek/client/maybe-promise';
import { checkNoOptions, checkOptions } from '@odradek/ports/options';
import type { Mutation } from '../../mutations/api.ts';
import type { PublicUser } from '../../wire/messages.ts';
import { QUERY_OPTIONS } from '../../queries/option-tables.ts';
import type * as api from '../api.ts';
import type { FilesHook } from '../files/hook.ts';
import { FOLLOW_OPTIONS, MESSAGE_OPTIONS, TIMELINE_OPTIONS } from '../option-tables.ts';
import { FollowLoop, lastOf } from './follow.ts';
import { LazyStore } from './lazy-store.ts';
import type { Activity, RoomContext } from './lazy-store.ts';
import { encodeChange, encodeMessage, encodePatch } from './messages.ts';
import type { AnyTopic, Changed, Encoded } from './messages.ts';
import { PresenceStore, toJson } from './presence.ts';
import type { Publisher } from './publisher.ts';
import type { Refusals } from './refusals.ts';
import { Replay } from './replay.ts';
import type { RoundTrips } from './round-trips.ts';
import { RowsStore } from './rows.ts';
import { noteSeen } from './seen-rows.ts';
import { TimelineStore, checkCount } from './timeline.ts';
import { UnreadStore } from './unread.ts';
import type { Wanted } from './wants.ts';
import { splitName } from '../../queries/tables.ts';

/** What the rooms of a front share. */
export interface FrontContext extends Omit<RoomContext, 'name' | 'begin' | 'ended'> {
  readonly publisher: Publisher;
  readonly refusals: Refusals;
  readonly files: FilesHook;
  readonly roundTrips: RoundTrips;
  isClosed(): boolean;
  /** Returns the same description for the same name. */
  topicOf(topic: api.Readable<unknown> | api.Writable<never>): AnyTopic;
}

const JOINING: api.RoomStatus = { state: 'joining', reason: undefined };
const LEFT: api.RoomStatus = { state: 'left', reason: undefined };
const SIGNAL_NAME_MAX = 255;

class StatusStore extends LazyStore<api.RoomStatus> {
  status = JOINING;
  #wanted: Wanted | undefined;

  protected snapshot(): api.RoomStatus {
    return this.status;
  }

  protected activate(): void {
    this.#wanted = this.room.wants.add<'status'>({
      want: () => ({ kind: 'status', room: this.room.name }),
      onUpdate: (status) => this.#set(status),
      onDetach: () => (this.status.state === 'joined' ? this.#set(JOINING) : undefined),
    });
  }

  protected deactivate(): void {
    this.#wanted?.release();
    if (this.status !== LEFT) this.status = JOINING;
  }

  #set(status: api.RoomStatus): void {
    if (status.state === this.status.state && status.reason === this.status.reason) return;
    this.status = status;
    this.changed();
  }
}

export class FrontRoom implements api.Room {
  /** @internal As in `LazyStore`. */
  readonly __v_skip = true;
  readonly name: string;
  readonly presence: PresenceStore;
  /** For the handles of durable actors. */
  readonly host: Pick<FrontContext, 'clock' | 'report'>;
  readonly getSnapshot: () => api.RoomStatus;
  readonly subscribe: api.Room['subscribe'];
  /** For the functions that take a room, and that only some pages import. */
  readonly front: FrontContext;
  readonly #context: RoomContext;
  readonly #status: StatusStore;
  /** What is in use, each with its hold on the status. So `getSnapshot` is right without a listener of its own. */
  readonly #activities = new Map<Activity, (() => void) | undefined>();
  readonly #stores = new WeakMap<object, Map<string, unknown>>();

  constructor(front: FrontContext, name: string) {
    this.name = name;
    this.front = front;
    this.host = { clock: front.clock, report: front.report };
    this.#context = {
      ...front,
      name,
      begin: (activity) => {
        if (front.isClosed()) return false;
        if (activity === this.#status) this.#status.status = JOINING;
        this.#activities.set(activity, activity === this.#status ? undefined : this.#status.hold());
        return true;
      },
      ended: (activity) => {
        this.#activities.get(activity)?.();
        this.#activities.delete(activity);
      },
    };
    this.#status = new StatusStore(this.#context);
    if (front.isClosed()) this.#status.status = LEFT;
    this.getSnapshot = this.#status.getSnapshot;
    this.subscribe = this.#status.subscribe;
    this.presence = new PresenceStore(this.#context);
  }

  async publish<V>(
    to: api.Writable<V>,
    message: Pick<OutgoingMessage<string, V>, 'key' | 'value' | 'headers'>,
  ): Promise<api.RoomWrite> {
    checkOptions('room.publish', message, MESSAGE_OPTIONS);
    const topic = this.front.topicOf(to);
    return this.#write(topic, encodeMessage(topic, message));
  }

  async update<V>(to: api.Writable<V>, key: string, fields: unknown): Promise<api.RoomWrite> {
    const topic = this.#topicWith('rows', to);
    return this.#write(topic, encodePatch(topic, key, fields));
  }

  /** @internal An `update` of a set, which the server drops if the room has been deleted since that time of its clock. */
  async repeat(
    topic: AnyTopic,
    key: string,
    fields: unknown,
    sinceMs: number,
  ): Promise<api.RoomWrite> {
    const dated = { ...encodePatch(topic, key, fields), origin: `[${sinceMs}]` };
    return this.#write(topic, dated);
  }

  /** @internal Keeps an `update` as a draft (`Publisher.draft`). */
  draft(topic: AnyTopic, key: string, fields: unknown): (() => void) | undefined {
    return this.front.publisher.draft(() => {
      const write = { ...this.#placeIn(topic), ...encodePatch(topic, key, fields) };
      return noteSeen(this.front, write, false)?.(write) ?? write;
    });
  }

  async edit<V>(of: api.Writable<V>, message: Changed, value: V): Promise<api.RoomWrite> {
    const topic = this.#topicWith('events', of);
    return this.#change(topic, message, encodeMessage(topic, { value }));
  }

  async remove(of: api.Readable<unknown>, message: Changed): Promise<api.RoomWrite> {
    return this.#change(this.#topicWith('events', of), message);
  }

  async mutate<Sent, Result>(
    mutation: Mutation<Sent, Result>,
    args?: Sent,
  ): Promise<api.RoomCall<Result>> {
    const topic = this.front.topicOf(mutation.topic);
    const encoded = (mutation.encodeNow ?? mutation.encode)(args!);
    const call = await this.#write(topic, encoded, true);
    const predicted = (options?: WaitOptions) => topic.predicted!(this, topic, call, options);
    return { ...call, predicted } as api.RoomCall<Result>;
  }

  follow<V>(
    from: api.Readable<V>,
    options: api.FollowOptions = {},
  ): AsyncIterable<api.RoomMessage<V>> {
    checkOptions('room.follow', options, FOLLOW_OPTIONS);
    const topic = this.front.topicOf(from);
    lastOf(options);
    return FollowLoop.iterable<V>(this.#context, topic, options);
  }

  /** With `keep`, the timeline grows to so many events before it pushes out the oldest. */
  timeline<V>(
    of: api.Readable<V>,
    options: { last?: number | undefined; keep?: number } = {},
  ): api.Timeline<V> {
    checkOptions('room.timeline', options, TIMELINE_OPTIONS);
    const { last = 50, keep = 0 } = options;
    const topic = this.#topicWith('events', of);
    checkCount('last', last);
    return this.storeOf(
      topic,
      `${last} ${keep}`,
      () => new TimelineStore<V>(this.#context, topic, last, keep),
    );
  }

  replay<V>(of: api.Readable<V>, listener: (change: api.ReplayChange<V>) => void): () => void {
    const replay = new Replay<V>(this.#context, this.#topicWith('events', of));
    return replay.subscribe(() => listener(replay.compose()));
  }

  rows<V>(of: api.Readable<V>, ...extra: unknown[]): api.Rows<NonNullable<V>> {
    checkNoOptions('room.rows', extra[0], QUERY_OPTIONS, 'use query() to get only some rows');
    const topic = this.#topicWith('rows', of);
    return this.storeOf(
      topic,
      'rows',
      () => topic.rowsIn?.(this, topic) ?? new RowsStore(this.#context, topic),
    ) as api.Rows<NonNullable<V>>;
  }

  unread(of: api.Readable<unknown>): api.Unread {
    const topic = this.#topicWith('events', of);
    return this.storeOf(topic, 'unread', () => new UnreadStore(this.#context, topic.name));
  }

  signal(name: string, data?: unknown): void {
    if (typeof name !== 'string' || name === '' || name.length > SIGNAL_NAME_MAX)
      throw new RangeError(`the name of a signal must have 1 to ${SIGNAL_NAME_MAX} characters`);
    const json = toJson(data);
    this.#status.hold()();
    this.front.wants.send({ type: 'signal', room: this.name, name, data: json });
  }

  onSignal(name: string, listener: (data: unknown, from: PublicUser) => void): () => void {
    return this.presence.onSignal(name, listener);
  }

  /** With `id`, it listens for that write alone. */
  onRefused(listener: (write: api.RefusedWrite) => void, id?: string): () => void {
    return this.front.refusals.listen(this.name, listener, id);
  }

  async pendingWrites(): Promise<api.PendingWrite[]> {
    const { publisher, refusals } = this.front;
    const all = await publisher.pending(this.name);
    return Promise.all(
      all.map(async ([stored, it]) => ({ ...it, ...(await refusals.detailsOf(stored)) })),
    );
  }

  leave(): void {
    const activities = [...this.#activities.keys()];
    this.#status.status = LEFT;
    for (const activity of activities) activity.end();
  }

  #change(topic: AnyTopic, message: Changed, edit?: MaybePromise<Encoded>): Promise<api.RoomWrite> {
    const nowMs = edit ? this.front.clock.wallTimeMs() : 0;
    const target = this.front.publisher.withFinalId(message);
    // The write reports its failure, unless the schema fails first.
    if (target instanceof Promise) target.catch(() => {});
    return this.#write(
      topic,
      whenKnown(edit, (content) =>
        whenKnown(target, (event) => encodeChange(event, nowMs, content)),
      ),
    );
  }

  #placeIn(topic: AnyTopic): { room: string; topic: string; timestampMs: number } {
    return {
      room: this.name,
      topic: splitName(topic.name)[0],
      timestampMs: this.front.clock.wallTimeMs(),
    };
  }

  #write(topic: AnyTopic, encoded: MaybePromise<Encoded>, isCall = false): Promise<api.RoomWrite> {
    const place = this.#placeIn(topic);
    const ofCall = isCall && { defaults: [], ...this.front.shownOffsets.originIn(place) };
    return this.front.publisher.publish(
      whenKnown(encoded, (content) => ({ ...place, ...ofCall, ...content })),
      isCall,
      // Each keystroke in a set would be a premise of the next, and no view hides by them.
      noteSeen(this.front, place, topic.keep === 'latest' && !topic.hasSets),
    );
  }

  /** If the description does not tell what the topic has, the server will. */
  #topicWith(kind: 'events' | 'rows', of: Parameters<FrontContext['topicOf']>[0]): AnyTopic {
    const topic = this.front.topicOf(of);
    if (topic.keep === undefined || (topic.keep === 'latest') === (kind === 'rows')) return topic;
    throw new RangeError(
      kind === 'rows'
        ? `${topic.name} has events, not rows: use \`timeline\` and \`publish\``
        : `${topic.name} has rows, not events: use \`rows\``,
    );
  }

  storeOf<S>(topic: object, key: string, create: () => S): S {
    const stores = this.#stores.get(topic) ?? new Map<string, unknown>();
    this.#stores.set(topic, stores);
    if (!stores.get(key)) stores.set(key, create());
    return stores.get(key) as S;
  }
}
