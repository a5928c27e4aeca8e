/**
 * A visit on a server with peers. It is one long call, in which the owner of the room has the real `Visit`, and asks
 * for one step after the other. So a new owner begins a visit of its own, and gets the open step again.
 */
import { ClientClosed } from '@odradek/client';
import { OnlyAtCaller, atRoom, type Call } from '../peers/calls/api.ts';
import { ownTopic } from '../peers/calls/same-topic.ts';
import { NotOwner } from '../log/not-owner.ts';
import type { Services } from '../services.ts';
import { BYTES_PER_RECORD } from '../users/allowance.ts';
import { Changes } from '../waiting.ts';
import {
  StreamError,
  type AppendRequest,
  type Appended,
  type CreateRequest,
  type ReadOptions,
  type StreamChunk,
  type StreamInfo,
  type StreamVisit,
  type VisitOptions,
} from './api.ts';
import { takeOrRefuse, type Visit } from './visit.ts';

/** Beyond what a read wants to wait. Enough for a takeover, or for the owner's own wait for the cluster. */
const ANSWER_MS = 40_000;

type Step =
  | { readonly type: 'start' | 'describe' | 'delete' }
  | { readonly type: 'read'; readonly offset: string; readonly waitMs: number }
  | { readonly type: 'create'; readonly request: Omit<CreateRequest, 'messages'> }
  | { readonly type: 'append'; readonly request: AppendRequest };

type Outcome = { readonly value: unknown } | { readonly error: unknown };

interface Started extends Pick<StreamVisit, 'isPublic' | 'version'> {
  readonly userId: string;
}

interface Forwarded extends VisitOptions {
  /** Of the topic at the entrance. Undefined if that lacks it. */
  readonly knownVersion: number | undefined;
  /** Takes the outcome of the last step, if this owner has had one. Undefined ends the visit. */
  readonly next: (last: Outcome | undefined) => Promise<Step | undefined>;
  /** Resolves when the request has ended, also during a step. */
  readonly whenOver: () => Promise<unknown>;
  readonly reserve: (bytes: number) => Promise<void>;
  readonly messages: CreateRequest['messages'];
}

export interface LocalVisits {
  start(options: VisitOptions): Promise<Visit>;
  isClosed(): boolean;
}

export function forwardVisits(
  services: Services,
  local: LocalVisits,
): Call<VisitOptions, StreamVisit> {
  const call = atRoom(services, 'visit stream', async (request: Forwarded) => {
    const checkStillHere = (): void => {
      if (local.isClosed() || !services.shares!.holds(request.room))
        throw new NotOwner(request.room);
    };
    checkStillHere();
    if (
      request.knownVersion !== undefined &&
      (ownTopic(services.app, request).version ?? 1) !== request.knownVersion
    )
      throw new OnlyAtCaller(`the owner has another version of ${request.topic}`);
    const visit = await local.start(request);
    const end = (): void => visit.end();
    request.whenOver().then(end, end);
    for (let step = await request.next(undefined); step !== undefined;) {
      const outcome = await take(visit, step, request).then(
        (value) => ({ value }),
        (error: unknown) => (checkStillHere(), { error }),
      );
      step = await request.next(outcome);
    }
  });
  return (options) => new ForwardedVisit(services).start(options, call);
}

async function take(visit: Visit, step: Step, { reserve, messages }: Forwarded): Promise<unknown> {
  switch (step.type) {
    case 'start':
      return { isPublic: visit.isPublic, version: visit.version, userId: visit.rights.userId };
    case 'describe':
      return visit.describe();
    case 'delete':
      return visit.delete();
    case 'create':
      return visit.create({ ...step.request, messages });
    case 'append':
      return visit.append(step.request);
    case 'read':
      return visit.read(step.offset, {
        waitMs: step.waitMs,
        // A release fails only if the entrance has gone.
        reserve: (bytes) => (bytes > 0 ? reserve(bytes) : reserve(0).catch(() => {})),
      });
  }
}

const isRepeatable = (step: Step): boolean =>
  step.type === 'append' ? step.request.producer !== undefined : step.type !== 'delete';

const unavailable = (): StreamError =>
  new StreamError(
    'Unavailable',
    'the server of this stream has not answered: a write may be in the stream or not',
  );

class ForwardedVisit implements StreamVisit {
  isPublic = false;
  version = 1;
  readonly #services: Services;
  readonly #changes: Changes;
  #userId = '';
  #open:
    | { readonly step: Step; readonly atMs: number; wasSent?: true; outcome?: Outcome }
    | undefined;
  /** Counts the calls of `next`. Only the last one is of the present owner. */
  #turn = 0;
  #failure: StreamError | undefined;
  #reserve: ReadOptions['reserve'];
  #messages: CreateRequest['messages'] | undefined;

  constructor(services: Services) {
    this.#services = services;
    this.#changes = new Changes(services.clock);
  }

  async start(options: VisitOptions, call: Call<Forwarded, void>): Promise<this> {
    const { app, warnings } = this.#services;
    const { topic, room } = options;
    call({
      ...options,
      knownVersion: app.topics.has(topic) ? (app.topics.get(topic)!.version ?? 1) : undefined,
      identify: () => this.#identify(options),
      whenOver: () => this.#until(() => false),
      next: (last) => this.#next(last),
      reserve: async (bytes) => this.#reserve?.(bytes),
      messages: async (contentType) => this.#messages!(contentType),
    }).catch((error: unknown) => {
      if (error instanceof StreamError) return this.#fail(error);
      if (!(error instanceof ClientClosed))
        warnings.warn('a request for a stream has failed', { topic, room, error });
      this.#fail(unavailable());
    });
    const started = await this.#ask<Started>({ type: 'start' });
    this.isPublic = started.isPublic;
    this.version = started.version;
    this.#userId = started.userId;
    return this;
  }

  describe(): Promise<StreamInfo> {
    return this.#ask({ type: 'describe' });
  }

  async read(given: string, { waitMs = 0, reserve }: ReadOptions = {}): Promise<StreamChunk> {
    // For the next owner, 'now' would be later.
    const offset = given === 'now' && waitMs > 0 ? (await this.read(given)).next : given;
    this.#reserve = reserve;
    return this.#ask({ type: 'read', offset, waitMs }, waitMs);
  }

  /** The body is parsed here, so this server's rate counts. */
  receive(bodyBytes: number): void {
    const { accounts } = this.#services;
    const account = accounts.enter(this.#userId);
    try {
      takeOrRefuse(account, 'work', bodyBytes / BYTES_PER_RECORD);
    } finally {
      accounts.leave(account);
    }
  }

  create({ messages, ...request }: CreateRequest): ReturnType<StreamVisit['create']> {
    this.#messages = messages;
    return this.#ask({ type: 'create', request });
  }

  append(request: AppendRequest): Promise<Appended> {
    return this.#ask({ type: 'append', request });
  }

  delete(): Promise<void> {
    return this.#ask({ type: 'delete' });
  }

  end(): void {
    this.#fail(new StreamError('Unavailable', 'the request has ended'));
  }

  #fail(error: StreamError): void {
    this.#failure ??= error;
    this.#changes.notify();
  }

  /** A new owner does not know with which user the visit has begun. */
  async #identify({ identify }: VisitOptions): ReturnType<VisitOptions['identify']> {
    if (this.#failure !== undefined) throw this.#failure;
    const found = await identify();
    if (found === undefined || (this.#userId !== '' && found.user.id !== this.#userId))
      return undefined;
    return { user: found.user, expiresAtMs: found.expiresAtMs };
  }

  #until(isDone: () => boolean, timeoutMs?: number): Promise<boolean> {
    return this.#changes.until(() => isDone() || this.#failure !== undefined, timeoutMs);
  }

  async #ask<T>(step: Step, waitMs = 0): Promise<T> {
    if (this.#open !== undefined)
      throw new StreamError('Invalid', 'a visit takes one step at a time');
    this.#open = { step, atMs: this.#services.clock.monotonicMs() };
    const open = this.#open;
    this.#changes.notify();
    if (!(await this.#until(() => open.outcome !== undefined, waitMs + ANSWER_MS)))
      this.#fail(unavailable());
    this.#open = undefined;
    const { outcome = { error: this.#failure } } = open;
    if ('error' in outcome) throw outcome.error;
    return outcome.value as T;
  }

  async #next(last: Outcome | undefined): Promise<Step | undefined> {
    const turn = ++this.#turn;
    if (this.#open?.wasSent)
      if (last !== undefined) this.#open.outcome = last;
      else if (!isRepeatable(this.#open.step)) this.#open.outcome ??= { error: unavailable() };
    this.#changes.notify();
    await this.#until(
      () => turn !== this.#turn || (this.#open !== undefined && !this.#open.outcome),
    );
    if (turn !== this.#turn || this.#failure !== undefined) return undefined;
    this.#open!.wasSent = true;
    const { step, atMs } = this.#open!;
    const waitedMs = this.#services.clock.monotonicMs() - atMs;
    return step.type === 'read' ? { ...step, waitMs: Math.max(0, step.waitMs - waitedMs) } : step;
  }
}
