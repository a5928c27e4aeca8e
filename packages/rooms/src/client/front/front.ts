/** A front is what the application calls. It works with one session after the other, and stores writes without any. */
import type { WaitOptions } from '@odradek/client';
import { asTopic } from '@odradek/client/outgoing';
import { listen, notify, subscribeOf } from '@odradek/ports';
import { problemOfRoom } from '../../records/keys.ts';
import type { ConnectionStatus, RefusedWrite, Room, RoomsSnapshot, Store } from '../api.ts';
import { LACKS_NEWER, RoomError } from '../errors.ts';
import type { FileHome, FilesHook } from '../files/hook.ts';
import type { LinkEnd, ToFront, ToSession } from '../link.ts';
import type { AnyTopic } from './messages.ts';
import { OutboxMirror } from './outbox-mirror.ts';
import { Publisher } from './publisher.ts';
import type { PublisherOptions } from './publisher.ts';
import { Refusals } from './refusals.ts';
import { FrontRoom } from './room.ts';
import type { FrontContext } from './room.ts';
import { RoundTrips } from './round-trips.ts';
import { originOfRepeated } from './seen-rows.ts';
import { ShownOffsets } from './shown-offsets.ts';
import { SignOutCheck } from './sign-out-check.ts';
import { Versions } from './versions.ts';
import { Wants } from './wants.ts';
import { WeakValues } from './weak-values.ts';
import type { Table } from '../../queries/api.ts';

export interface FrontOptions extends PublisherOptions {
  /** Gets the errors that no call can reject with. */
  readonly onError: (error: unknown) => void;
  readonly files?: FileHome | undefined;
}

export class RoomFront implements Store<RoomsSnapshot> {
  /** The topics of the app, if a server has named them. */
  topics: readonly string[] | undefined;
  readonly files: FilesHook;
  readonly #context: FrontContext;
  /** A room lives while the program has it or any of its stores, and while it wants something of the session. */
  readonly #rooms = new WeakValues<FrontRoom>();
  readonly #listeners = new Set<() => void>();
  /** The descriptions of topics that were given by name, and the latest that was given for each name. */
  readonly #plainTopics = new Map<string, AnyTopic>();
  readonly #describedTopics = new Map<string, AnyTopic>();
  #status: ConnectionStatus = {
    ...{ connection: 'connecting', transport: undefined, user: undefined, lastError: undefined },
    ...{ unauthenticated: undefined, stalled: undefined, storageProblem: undefined },
  };
  #patterns: string | undefined;
  readonly #versions: Versions;
  readonly #signOutCheck: SignOutCheck;
  /** Why the page is outdated, by the table or index that the server lacks. Newer records have further names (versions.ts). */
  readonly #outdated = new Map<string, string>();
  #snapshot: RoomsSnapshot;
  #link: object | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: FrontOptions) {
    const { clock } = options;
    const report = (error: unknown): void => notify([options.onError], () => {}, error);
    const wants = new Wants();
    const mirror = new OutboxMirror({
      onChange: () => {
        refusals.tellDue();
        this.#changed();
      },
      onRefused: (write, isFresh) => refusals.add(write, isFresh),
      onCancelled: (removed) => wants.send({ type: 'stored', removed }),
      onUnverified: () => wants.send({ type: 'verify', isForAll: false }),
      onCleared(unsent) {
        const reason = `the storage of rooms was cleared, with ${unsent} unsent writes`;
        report(new RoomError({ errorName: 'StorageCleared', reason }));
      },
    });
    this.files = { home: options.files, random: options.random, outbox: options.storage };
    const onFull = (): void => this.files.part?.makeSpace();
    const publisher = new Publisher({ ...options, onFull }, mirror, wants);
    const topicOf = (name: string): AnyTopic | undefined => this.#describedTopics.get(name);
    const outdated = (reason: string, lacking = ''): void => {
      if (this.#outdated.has(lacking)) return;
      this.#outdated.set(lacking, reason);
      if (this.#outdated.size > 1) return;
      report(new RoomError({ errorName: 'PageOutdated', reason }));
      this.#changed();
    };
    const served = (name: string): void => {
      if (this.#outdated.delete(name)) this.#changed();
    };
    const versions = new Versions({ report, outdated, served });
    this.#versions = versions;
    const refusals: Refusals = new Refusals({
      clock,
      mirror,
      publisher,
      report,
      topicOf,
      outdated,
      originOfRepeated: (write) => originOfRepeated(this.#context, write),
    });
    this.#context = {
      ...{ clock, wants, mirror, publisher, refusals, report },
      files: this.files,
      roundTrips: new RoundTrips(wants),
      shownOffsets: new ShownOffsets(),
      status: () => this.#status,
      user: () => this.#status.user,
      patterns: () => this.#patterns,
      outdated,
      served,
      isAhead: (topic) => versions.isAhead(topic),
      isReshaped: (topic) => versions.isReshaped(topic),
      misreads: (...all) => versions.misreads(...all),
      noteNewer: (topic) => versions.noteNewer(topic),
      whenTried: versions.whenTried,
      isClosed: () => this.#status.connection === 'closed',
      topicOf: (topic) => this.#topicOf(topic as AnyTopic | string),
    };
    this.#signOutCheck = new SignOutCheck(this.#context);
    this.#snapshot = { ...this.#status, ...mirror.counts(), outdated: undefined };
  }

  /** Begins a link to a session, and ends the one before. `send` must deliver in order. */
  attach(send: (messages: ToSession[]) => void): LinkEnd<ToFront> {
    const link = {};
    this.#detach();
    if (this.#closing === undefined) {
      this.#link = link;
      this.#context.wants.attach(send);
    }
    return {
      receive: (messages) => {
        for (const message of messages)
          try {
            if (this.#link === link) this.#receive(message);
          } catch (error) {
            this.#context.report(error);
          }
      },
      detach: () => (this.#link === link ? this.#detach() : undefined),
    };
  }

  room(name: string): Room {
    const known = this.#rooms.get(name);
    if (known !== undefined) return known;
    const problem = problemOfRoom(typeof name === 'string' ? name : '');
    if (problem !== undefined) throw new RangeError(problem);
    const room = new FrontRoom(this.#context, name);
    this.#rooms.set(name, room);
    return room;
  }

  readonly getSnapshot = (): RoomsSnapshot => this.#snapshot;

  readonly subscribe = subscribeOf(this.getSnapshot, (listener) =>
    listen(this.#listeners, listener),
  );

  onRefused(listener: (write: RefusedWrite) => void): () => void {
    return this.#context.refusals.listen(undefined, listener);
  }

  /** Those who listen for this front's refusals get those of `other`, too. Returns the function that ends this. */
  hearRefusalsOf(other: RoomFront): () => void {
    return this.#context.refusals.hear(other.#context.refusals);
  }

  /** By room, when its first pending write was made. Undefined until a session has told the outbox. */
  firstPendingTimes(): Map<string, number> | undefined {
    const { mirror } = this.#context;
    if (!mirror.hasHeard) return undefined;
    const first = mirror.firstPendingByRoom();
    for (const [room, sequence] of first) first.set(room, mirror.get(sequence)!.timestampMs);
    return first;
  }

  flush(options?: WaitOptions): Promise<void> {
    return this.#context.publisher.flush(options);
  }

  /** Counts what a sign-out would delete, after the session has verified the kept writes. */
  verifiedUnsent(): ReturnType<SignOutCheck['count']> {
    return this.#signOutCheck.count();
  }

  get outbox(): Pick<Publisher, 'unsent' | 'adopt'> {
    return this.#context.publisher;
  }

  resume(): void {
    this.#context.wants.send({ type: 'resume' });
  }

  /** Empties all stores at once. Resolves when the writes of earlier calls are stored. It does not wait for the server. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { publisher, refusals, mirror } = this.#context;
    this.#status = { ...this.#status, connection: 'closed', transport: undefined };
    refusals.close();
    this.#signOutCheck.hear();
    this.#versions.noteTried();
    for (const room of this.#rooms.values()) room.leave();
    this.files.part?.close();
    this.#changed();
    // After the rooms, so that their listeners can still store what they have held back.
    await publisher.close();
    mirror.close();
    this.#detach();
  }

  #detach(): void {
    const { wants, mirror, roundTrips } = this.#context;
    this.#link = undefined;
    wants.detach();
    roundTrips.hear();
    mirror.delays = [];
    if (mirror.unverified === 'newest') mirror.setUnverified('older');
    if (this.#status.connection !== 'online') return;
    this.#status = { ...this.#status, connection: 'connecting' };
    this.#signOutCheck.hear();
    this.#changed();
  }

  #receive(message: ToFront): void {
    this.files.part?.hear(message);
    switch (message.type) {
      case 'status':
        this.#context.wants.greet(message.version ?? 1);
        this.#patterns = message.patterns ?? this.#patterns;
        this.topics = message.topics ?? this.topics;
        if (message.topics) this.#versions.greet(message.versions, message.laterVersions);
        for (const topic of this.#describedTopics.values()) this.#reportIfAhead(topic);
        if (this.#closing === undefined) this.#status = message.status;
        if (message.status.connection !== 'connecting') this.#versions.noteTried();
        this.#context.mirror.setUnverified(message.unverified);
        this.#context.roundTrips.hear(message);
        this.#signOutCheck.hear(message);
        return this.#changed();
      case 'round trip':
        return this.#context.roundTrips.answered(message.id);
      case 'writes':
        return this.#context.mirror.apply(message);
      case 'delays':
        this.#context.mirror.delays = message.delays;
        return this.#changed();
      case 'update':
        return this.#context.wants.update(message.id, message.update);
      case 'error':
        if (message.failure.reason === LACKS_NEWER.reason)
          return this.#versions.reportServer(LACKS_NEWER.reason, message.room);
        return this.#context.report(new RoomError(message.failure, message.room));
    }
  }

  #topicOf(topic: AnyTopic | string): AnyTopic {
    const name: unknown =
      typeof topic === 'string' ? topic : ((topic as Table)?.topic ?? topic)?.name;
    if (typeof name !== 'string' || !/^[\w.-]{1,249}$/.test(name))
      throw new RangeError('a topic must be a result of topic(), or the name of a topic');
    if (typeof topic === 'string') {
      if (!this.#plainTopics.has(topic)) this.#plainTopics.set(topic, asTopic(topic));
      return this.#plainTopics.get(topic)!;
    }
    if (!topic.isRaw) this.#describedTopics.set(topic.name, topic);
    this.#reportIfAhead(topic);
    return topic;
  }

  #reportIfAhead(topic: AnyTopic): void {
    if (this.#versions.isAhead(topic)) this.#versions.reportOlder(topic);
  }

  #changed(): void {
    const [before, status, counts] = [this.#snapshot, this.#status, this.#context.mirror.counts()];
    const outdated = this.#outdated.size > 0 ? [...this.#outdated.values()][0] : undefined;
    this.#context.mirror.lanes.tellListeners();
    if (hasAll(before, counts) && hasAll(before, status) && before.outdated === outdated) return;
    // A spread of two objects costs several times as much, and this runs for each write.
    this.#snapshot = Object.assign({ outdated }, status, counts);
    notify(this.#listeners, this.#context.report);
  }
}

/** Whether `part` would change nothing in `whole`. */
function hasAll<T extends object>(whole: T, part: Partial<T>): boolean {
  for (const key in part)
    if (whole[key] !== part[key] && JSON.stringify(whole[key]) !== JSON.stringify(part[key]))
      return false;
  return true;
}
