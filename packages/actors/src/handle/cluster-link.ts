/** Reaches an actor through Kafka's protocol. To watch it, the link follows the states of the actor's partition. */
import type { ConsumerRecord } from '@odradek/client';
import { ClientClosed, RecordTooLarge, asError } from '@odradek/client/client-errors';
import { AbortSource } from '@odradek/client/abort-source';
import { abortable, pause } from '@odradek/client/retry';
import { describeExcess } from '@odradek/ports/errors';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import { SEPARATOR } from '@odradek/rooms/records/keys';
import type { AnyEventObject } from 'xstate';
import { ActorExists, EventSetAside } from '../errors.ts';
import type { Durable } from '../kind.ts';
import { roomOf } from '../records/address.ts';
import {
  COMMANDS,
  RECORD_BYTES_MAX,
  RECORD_LIMIT_NAME,
  headersOf,
  withCreation,
} from '../records/events.ts';
import { stringify } from '../records/json.ts';
import { REVISION_HEADER, STATE_KEY, type StoredActor } from '../records/stored-actor.ts';
import { versionOf } from '../step/restore.ts';
import type { AskOptions, ClusterBus, SendOptions } from './api.ts';
import type { ClusterAccess, Content } from './cluster-access.ts';
import { NOT_READY, type Link, type View } from './link.ts';

const RETRY_MS = 5000;

/** Loads the code first if necessary, and keeps the order of the calls. */
export type WithAccess = <T>(work: (access: ClusterAccess) => Promise<T>) => Promise<T>;

export class ClusterLink implements Link {
  view: View = NOT_READY;
  readonly #bus: ClusterBus;
  readonly #version: number;
  readonly #withAccess: WithAccess;
  readonly #room: string;
  /** Replies and records of the state can overtake each other. */
  #revision = -1;
  #listener: (() => void) | undefined;

  constructor(bus: ClusterBus, kind: Durable, id: string, withAccess: WithAccess) {
    this.#bus = bus;
    this.#version = versionOf(kind);
    this.#withAccess = withAccess;
    this.#room = roomOf({ kind: kind.name, id });
  }

  watch(listener: () => void): () => void {
    const stop = new AbortSource();
    this.#listener = listener;
    void this.#keepWatching(stop);
    return () => {
      this.#listener = undefined;
      stop.abort(undefined);
    };
  }

  send(event: AnyEventObject, options: SendOptions): Promise<void> {
    const content = encode(withCreation(event, options), this.#version, options);
    return this.#withAccess((access) => access.send(this.#room, content));
  }

  ask(event: AnyEventObject, options: AskOptions & SendOptions): Promise<string | undefined> {
    return this.#ask(
      event.type,
      encode(withCreation(event, options), this.#version, options),
      options,
    );
  }

  command(
    name: keyof typeof COMMANDS,
    options: AskOptions & SendOptions,
  ): Promise<string | undefined> {
    const type = COMMANDS[name];
    if (name !== 'create') return this.#ask(type, encode({ type }, 1, {}), options);
    return this.#ask(type, encode({ type, input: options.input }, this.#version, options), options);
  }

  report(error: unknown): void {
    this.#bus.cluster.report(error);
  }

  async #ask(type: string, content: Content, options: AskOptions): Promise<string | undefined> {
    const reply = await this.#withAccess((access) => access.ask(this.#room, content, options));
    const { revision, error, existed, actor } = reply;
    const record = actor === null ? undefined : JSON.stringify(actor);
    this.#learn(revision, record);
    if (existed) throw new ActorExists(`${this.#room} exists already`);
    if (error === undefined) return record;
    throw new EventSetAside(`${this.#room} has set the event ${type} aside: ${error.message}`, {
      cause: Object.assign(new Error(error.message), error),
    });
  }

  async #keepWatching(signal: AbortSource): Promise<void> {
    const { cluster } = this.#bus;
    while (!signal.aborted)
      try {
        await this.#watch(signal);
      } catch (error) {
        if (signal.aborted || error instanceof ClientClosed) return;
        if (this.view.error === undefined) this.report(error);
        this.#change({ ...this.view, error: asError(error) });
        // The log may have been replaced by one with lower revisions.
        this.#revision = -1;
        await pause(cluster.host, RETRY_MS, signal).catch(() => {});
      }
  }

  /** Ends only with a failure, or at the signal. */
  async #watch(signal: AbortSource): Promise<void> {
    const key = this.#room + SEPARATOR + STATE_KEY;
    const follower = await abortable(
      this.#withAccess((it) => it.stateFollowerOf(this.#room)),
      signal,
    );
    const forget = (): void => follower.forget(key);
    signal.addEventListener('abort', forget);
    const failed = new Promise<never>((_, onFailure) => {
      const onRecord = (record: ConsumerRecord): void => this.#read(record);
      follower
        .listen(key, { onRecord, onFailure })
        .then(() => this.command('read', { timeoutMs: Infinity, signal }))
        .catch(onFailure);
    });
    try {
      await abortable(failed, signal);
    } finally {
      signal.removeEventListener('abort', forget);
      if (!signal.aborted) forget();
    }
  }

  #read({ value, headers }: ConsumerRecord): void {
    if (value !== null) {
      const record = utf8Decode(value);
      const stored = JSON.parse(record) as StoredActor;
      // As in a reply, so that the same state is not shown twice.
      const waiting = stored.waiting && { ...stored.waiting, events: [] };
      const isPlain = stored.keys === undefined && waiting === undefined;
      return this.#learn(
        stored.revision,
        isPlain ? record : JSON.stringify({ ...stored, keys: undefined, waiting }),
      );
    }
    // The deletion of the room has no revision.
    const revision = headers.find(({ key }) => key === REVISION_HEADER)?.value;
    this.#learn(revision ? Number(utf8Decode(revision)) : this.#revision, undefined);
  }

  #learn(revision: number, record: string | undefined): void {
    if (revision < this.#revision) return;
    this.#revision = revision;
    const { view } = this;
    if (view.isReady && view.record === record && view.error === undefined) return;
    this.#change({ ...NOT_READY, isReady: true, record });
  }

  #change(view: View): void {
    this.view = view;
    this.#listener?.();
  }
}

function encode(event: AnyEventObject, version: number, { idempotencyKey }: SendOptions): Content {
  const bytes = utf8Encode(stringify(event));
  if (bytes.length <= RECORD_BYTES_MAX)
    return { value: bytes, headers: headersOf(version, idempotencyKey) };
  throw new RecordTooLarge(
    describeExcess('the event', bytes.length, RECORD_LIMIT_NAME, RECORD_BYTES_MAX),
  );
}
