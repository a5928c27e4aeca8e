/** One request of one user for one stream. */
import { ClientClosed } from '@odradek/client';
import type { MatchedRules } from '../../app/rules.ts';
import { ACTOR_TOPICS } from '../../records/actors.ts';
import { problemOfJson } from '../../records/json.ts';
import { takeRate } from '../admission/metering.ts';
import type { RecheckOptions } from '../rechecks/api.ts';
import type { Services } from '../services.ts';
import type { Account } from '../users/accounts.ts';
import { BYTES_PER_RECORD, type RateName } from '../users/allowance.ts';
import { Changes } from '../waiting.ts';
import { RuleFailed } from '../log/writes/write.ts';
import {
  StreamError,
  isJsonType,
  type AppendRequest,
  type Appended,
  type CreateRequest,
  type ReadOptions,
  type StreamChunk,
  type StreamInfo,
  type StreamVisit,
  type VisitOptions,
} from './api.ts';
import { appending, writes } from './changes.ts';
import { create } from './creation.ts';
import type { FollowedStream } from './followed-stream.ts';
import type { VisitParts } from './parts.ts';
import { formatPosition, isSamePosition, parsePosition } from './position.ts';
import { Rights } from './rights.ts';
import { CHUNK_BYTES_USUAL_MAX } from './stream-reader.ts';
import { infoOf, inspectionOf, type Defaults } from './stream-state.ts';

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  json: 'application/json',
  string: 'text/plain; charset=utf-8',
};

const rateLimited = (limit: string, retryAfterMs: number): StreamError =>
  new StreamError('RateLimited', `you are above the app's limit of ${limit}`, { retryAfterMs });

export function takeOrRefuse({ allowance }: Account, rate: RateName, count = 1): void {
  const retryAfterMs = allowance.waitMs(rate);
  if (retryAfterMs === 0) return allowance.take(rate, count);
  throw rateLimited(rate === 'work' ? 'recordsPerSecond' : rate, retryAfterMs);
}

export class Visit implements StreamVisit {
  readonly parts: VisitParts;
  readonly rights: Rights;
  /** These four are set by `start`. */
  stream!: FollowedStream;
  defaults!: Defaults;
  isPublic = false;
  version = 1;
  readonly writtenVersion: number;
  readonly #options: VisitOptions;
  readonly #changes: Changes;
  #account: Account | undefined;
  /** The room's last deletion, as the first read has seen it. */
  #deletedAt: number | undefined;

  constructor(parts: VisitParts, options: VisitOptions) {
    this.parts = parts;
    this.#options = options;
    this.writtenVersion = options.version ?? 1;
    this.rights = new Rights(parts.services, options);
    this.#changes = new Changes(parts.services.clock);
  }

  async start(): Promise<this> {
    const { services, streams, visits } = this.parts;
    const { topic, room, purpose } = this.#options;
    visits.add(this);
    if (purpose !== 'write') this.parts.readers++;
    try {
      const rules = await this.rights.check((id) => this.#enter(id));
      if (!hasStreams(services, topic))
        throw new StreamError('Missing', `the app has no topic of events ${JSON.stringify(topic)}`);
      this.#checkOpen();
      const { version = 1 } = services.app.topics.get(topic)!;
      this.version = this.#options.version ?? version;
      if (this.version > version)
        throw new StreamError('Unavailable', `${topic} has version ${version} on this server`);
      this.defaults = this.defaultsOf(rules);
      this.isPublic = rules.streams!.cache === 'public';
      this.stream = streams.take(topic, room);
      await this.stream.loaded;
      return this;
    } catch (error) {
      this.end();
      this.#fail(error);
    }
  }

  end(): void {
    if (this.#changes.isClosed) return;
    this.#changes.close();
    this.rights.end();
    this.parts.visits.delete(this);
    if (this.#options.purpose !== 'write') this.parts.readers--;
    if (this.#account !== undefined) {
      if (this.#options.purpose === 'wait') this.#account.waiting--;
      this.parts.services.accounts.leave(this.#account);
    }
    if (this.stream === undefined) return;
    this.stream.watchers.delete(this.#changes);
    this.parts.streams.release(this.stream);
  }

  recheck(selection: RecheckOptions): void {
    if (this.rights.recheck(selection)) this.#changes.notify();
  }

  defaultsOf({ streams }: MatchedRules): Defaults {
    const { format } = this.parts.services.app.topics.get(this.#options.topic)!.value;
    const contentType = CONTENT_TYPES[format?.serde ?? ''] ?? 'application/octet-stream';
    return { contentType, exists: streams!.create === undefined };
  }

  describe(): Promise<StreamInfo> {
    return this.#run(async () => {
      await this.#catchUp();
      return infoOf(this.stream.state, this.defaults);
    });
  }

  receive(bodyBytes: number): void {
    takeOrRefuse(this.#account!, 'work', bodyBytes / BYTES_PER_RECORD);
  }

  create(request: CreateRequest): Promise<StreamInfo & { isNew: boolean }> {
    return this.#run(async () => {
      await this.#catchUp();
      const messages = async (contentType: string): Promise<readonly Uint8Array[]> =>
        this.#checked(await request.messages(contentType), contentType);
      const isNew = await create(this, { ...request, messages });
      return { ...infoOf(this.stream.state, this.defaults), isNew };
    });
  }

  append(request: AppendRequest): Promise<Appended> {
    const { counters } = this.parts.services;
    const { topic } = this.#options;
    return this.#run(async () => {
      const { stream, rights, parts } = this;
      if (request.messages.length === 0 && !request.closes)
        throw new StreamError('Invalid', 'an append needs a message, unless it closes the stream');
      await this.mayWrite(this.#checked(request.messages, request.contentType), request.closes);
      await parts.lifetimes.expire(stream);
      const { step, tail } = await stream.writer.change({
        ...appending(rights.userId, request, this.defaults),
        version: this.writtenVersion,
      });
      const isDuplicate = !writes(step);
      const isClosed = isDuplicate ? stream.state.note?.closedAt !== undefined : request.closes;
      if (!isDuplicate) counters.countWrite(topic, 'Written', request.messages.length);
      return { tail: formatPosition(tail), isClosed, isDuplicate, producer: step.producer };
    });
  }

  delete(): Promise<void> {
    return this.#run(async () => {
      takeOrRefuse(this.#account!, 'recordsPerSecond');
      await this.rights.to('delete', this.stream.room);
      await this.#catchUp();
      await this.parts.lifetimes.delete(this.stream, this.rights.userId, this.defaults);
    });
  }

  /** Rejects unless the limits and the rules allow it. */
  async mayWrite(messages: readonly Uint8Array[], closes: boolean): Promise<void> {
    const { allowance } = this.#account!;
    const waitMs = takeRate(allowance, messages);
    if (waitMs === Infinity)
      throw new StreamError(
        'TooLarge',
        `the app's limit of recordsPerSecond allows ${allowance.burstOf('recordsPerSecond')} records at once: send fewer in each request`,
      );
    if (waitMs > 0) throw rateLimited('recordsPerSecond', waitMs);
    // The body may have taken its time.
    if (!this.rights.areKnown) await this.#checkAgain();
    if (closes) await this.rights.to('close', this.stream.room);
    await this.rights.toWrite(messages, this.#options.version, allowance);
    if (this.parts.readers > 0) this.parts.services.rechecks.expectRecord();
  }

  read(offset: string, { waitMs = 0, reserve }: ReadOptions = {}): Promise<StreamChunk> {
    return this.#run(async () => {
      const { stream, rights, parts } = this;
      const { clock } = parts.services;
      const endMs = clock.monotonicMs() + waitMs;
      let from = offset === 'now' ? undefined : parsePosition(offset);
      if (this.#deletedAt === undefined) await this.#catchUp();
      this.#deletedAt ??= stream.state.deletedAt;
      from ??= stream.state.tail;
      for (let bytesAtTail = -Infinity; ;) {
        await (parts.lifetimes.expire(stream) ?? parts.lifetimes.renew(stream));
        const { state } = stream;
        const info = infoOf(state, this.defaults);
        if (state.deletedAt !== this.#deletedAt)
          throw new StreamError('Gone', 'the stream was deleted');
        const isJson = isJsonType(info.contentType);
        if (!isSamePosition(from, state.tail))
          await reserve?.(Math.min(CHUNK_BYTES_USUAL_MAX, stream.appliedBytes - bytesAtTail));
        const { body, count, leftOut, next } = await parts.reader.read(stream, {
          state,
          from,
          isJson,
          version: this.version,
        });
        while (!rights.areKnown) await this.#checkAgain();
        this.#checkOpen();
        if (stream.state.deletedAt !== state.deletedAt || stream.state.note?.isDeleted) continue;
        const isUpToDate = isSamePosition(next, state.tail);
        const leftMs = endMs - clock.monotonicMs();
        if (count + leftOut > 0 || leftMs <= 0 || (isUpToDate && info.isClosed))
          return { info, body, count, leftOut, next: formatPosition(next), isUpToDate };
        from = next;
        if (!isUpToDate || stream.state !== state) continue;
        bytesAtTail = stream.appliedBytes;
        void reserve?.(0);
        const dueMs = Math.min(inspectionOf(state), rights.validUntilMs);
        stream.watchers.add(this.#changes);
        await this.#changes.until(
          () => stream.failure !== undefined || stream.state !== state || !rights.areKnown,
          Math.max(1, Math.ceil(Math.min(leftMs, dueMs - clock.wallTimeMs()))),
        );
      }
    });
  }

  #enter(userId: string): void {
    const { accounts, app } = this.parts.services;
    this.#checkOpen();
    const account = (this.#account = accounts.enter(userId));
    const { connections } = app.limits.user;
    const waits = this.#options.purpose === 'wait';
    if (waits) account.waiting++;
    takeOrRefuse(this.#account!, 'requestsPerSecond');
    if (waits && account.waiting > connections)
      throw new StreamError('RateLimited', `a user may have ${connections} reads that wait`);
  }

  /** A stream of JSON may be in a topic of bytes. */
  #checked(messages: readonly Uint8Array[], contentType: string): readonly Uint8Array[] {
    for (const message of isJsonType(contentType) ? messages : []) {
      const problem = problemOfJson(message, this.parts.services.app.limits.jsonDepth);
      if (problem !== undefined) throw new StreamError('Invalid', problem);
    }
    return messages;
  }

  async #checkAgain(): Promise<void> {
    this.#checkOpen();
    await this.rights.check();
  }

  #checkOpen(): void {
    if (this.#changes.isClosed) throw new StreamError('Unavailable', 'the request has ended');
  }

  /** Afterwards the state has all that any server has confirmed. */
  async #catchUp(): Promise<void> {
    await this.stream.partition.sync();
    await this.parts.lifetimes.expire(this.stream);
  }

  #run<T>(work: () => Promise<T>): Promise<T> {
    return work().catch((error: unknown) => this.#fail(error));
  }

  #fail(cause: unknown): never {
    const { counters, refusals } = this.parts.services;
    const { topic, room, purpose } = this.#options;
    const error = this.#explained(cause);
    const { problem: errorName, message: reason } = error;
    if (purpose === 'write') counters.countWrite(topic, errorName);
    // A reader that leaves ends its request in this way.
    if (purpose === 'write' || errorName !== 'Unavailable')
      refusals.note(this.#account?.id, { action: 'stream', room, topic, errorName, reason });
    throw error;
  }

  #explained(error: unknown): StreamError {
    if (error instanceof StreamError) return error;
    const { topic, room } = this.#options;
    if (error instanceof RuleFailed)
      return new StreamError('Unavailable', 'a rule of the app has failed');
    if (!(error instanceof ClientClosed))
      this.parts.services.warnings.warn('a request for a stream has failed', {
        topic,
        room,
        error,
      });
    return new StreamError('Unavailable', 'the server cannot use the stream now');
  }
}

/** Rows are no stream, and the events of durable actors belong to their hosts. */
export function hasStreams({ app }: Services, topic: string): boolean {
  const found = app.topics.get(topic);
  return found !== undefined && found.keep !== 'latest' && !topic.startsWith(ACTOR_TOPICS);
}
