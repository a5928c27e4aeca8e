/** Takes one call, or those of a queue, to their owner, and then to the next one, until all have their answers. */
import { ClientClosed, OutcomeUnknown } from '@odradek/client';
import type { Clock, Random, TimerHandle } from '@odradek/ports';
import type { RareWarnings } from '../../rare-warnings.ts';
import { NotOwner, type Owner, type Shares } from '../shares/api.ts';
import { Changes, retryPauseMs } from '../../waiting.ts';
import { OnlyAtCaller, type Route } from './api.ts';
import type { Callback, Question, Subject } from './callee.ts';
import type { Line } from './line.ts';

export const PATIENCE_MS = 120_000;
/** A former owner gets this long to finish. It holds its share for longer. */
const GRACE_MS = 2000;
/** A line that has lasted so long has worked. */
const SOUND_MS = 30_000;
const RETRY_MS_MAX = 1000;

export interface OpenCall {
  readonly id: number;
  readonly name: string;
  readonly request: object;
  wasSent: boolean;
  resolve(answer: unknown): void;
  reject(error: unknown): void;
}

export interface ErrandOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly shares: Shares;
  readonly warnings: RareWarnings;
  connect(owner: Owner, subject: Subject): Line;
}

export const unanswered = (cause: unknown): OutcomeUnknown =>
  new OutcomeUnknown(`no room server has answered within ${PATIENCE_MS} ms`, { cause });

export class Errand {
  /** Why the last line has ended. */
  cause: unknown;
  readonly #options: ErrandOptions;
  readonly #to: Route['to'];
  readonly #onDone: () => void;
  readonly #calls = new Map<number, OpenCall>();
  readonly #changes: Changes;
  #line: Line | undefined;
  /** Undefined during a visit. */
  #asked: Owner | undefined;
  #grace: TimerHandle | undefined;
  #workedMs: number;

  /** After `onDone` it takes no call. */
  constructor(options: ErrandOptions, to: Route['to'], onDone: () => void) {
    this.#options = options;
    this.#to = to;
    this.#onDone = onDone;
    this.#changes = new Changes(options.clock);
    this.#workedMs = options.clock.monotonicMs();
  }

  add(call: OpenCall): void {
    this.#calls.set(call.id, call);
    if (this.#line !== undefined) this.#send(this.#line, call);
    else if (this.#calls.size === 1)
      this.#run().catch((error: unknown) => this.#settleAll('reject', error));
  }

  settle(call: OpenCall, how: 'resolve' | 'reject', value: unknown): void {
    if (!this.#calls.delete(call.id)) return;
    call[how](value);
    if (this.#calls.size > 0) return;
    this.#onDone();
    this.#changes.close();
    this.#line?.end();
  }

  onNewMap(): void {
    this.#changes.notify();
    const line = this.#line;
    if (line !== undefined && this.#asked !== undefined && this.#hasMoved())
      this.#grace ??= this.#options.clock.setTimeout(() => line.end(), GRACE_MS);
  }

  close(): void {
    const message = 'the room server has closed: the call may have taken effect or not';
    this.#settleAll('reject', new ClientClosed(message));
  }

  #settleAll(how: 'resolve' | 'reject', value: unknown): void {
    for (const call of this.#calls.values()) this.settle(call, how, value);
  }

  #hasMoved(): boolean {
    return this.#owner() !== this.#asked;
  }

  #owner(): Owner | undefined {
    const [to, { shares }] = [this.#to, this.#options];
    if ('room' in to) return shares.ownerOf(to.room);
    if ('topic' in to) return shares.ownerOfPartition(to.partition);
    return to.server === 'self' || shares.peers().includes(to.server) ? to.server : undefined;
  }

  async #run(): Promise<void> {
    const { clock, random } = this.#options;
    for (let failures = 1; ; failures++) {
      this.#asked = this.#owner();
      if (this.#asked !== undefined) await this.#attempt(this.#asked);
      else if ('server' in this.#to) return this.#settleAll('resolve', undefined);
      if (this.cause instanceof OnlyAtCaller) await this.#visit(this.cause);
      if (this.#calls.size === 0) return;
      if (clock.monotonicMs() - this.#workedMs > PATIENCE_MS) throw unanswered(this.cause);
      const pauseMs = retryPauseMs(random, failures, RETRY_MS_MAX);
      await this.#changes.until(() => this.#hasMoved(), pauseMs);
    }
  }

  async #visit(reason: OnlyAtCaller): Promise<void> {
    const { shares, warnings } = this.#options;
    if (!('room' in this.#to) || this.#asked === 'self') throw reason;
    const { room } = this.#to;
    warnings.warn('a call cannot go to the owner of its room', { room, reason: reason.message });
    const asked = this.#asked;
    this.#asked = undefined;
    await shares
      .visit(room, () => this.#attempt('self'))
      .catch((error: unknown) => {
        // It is still catching up.
        if (!(error instanceof NotOwner)) throw error;
      });
    this.#asked = asked;
  }

  async #attempt(owner: Owner): Promise<void> {
    if (this.#calls.size === 0) return;
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    const line = (this.#line = this.#options.connect(owner, 'server' in this.#to ? {} : this.#to));
    line.onQuestion = async ({ call, name, argument }: Callback) =>
      (this.#calls.get(call)!.request as Record<string, (it: unknown) => unknown>)[name]!(argument);
    for (const call of this.#calls.values()) this.#send(line, call);
    this.cause = await line.ended;
    if (this.#grace !== undefined) clock.clearTimeout(this.#grace);
    this.#line = this.#grace = undefined;
    if (clock.monotonicMs() - startMs > SOUND_MS) this.#workedMs = clock.monotonicMs();
  }

  #send(line: Line, call: OpenCall): void {
    if (line.hasEnded) return;
    const [fields, callbacks]: [Record<string, unknown>, string[]] = [{}, []];
    for (const [name, field] of Object.entries(call.request))
      if (typeof field === 'function') callbacks.push(name);
      else fields[name] = field;
    const { id, name, wasSent: isRepeated } = call;
    call.wasSent = true;
    line.ask({ call: id, name, fields, callbacks, isRepeated } satisfies Question).then(
      (answer) => {
        this.#workedMs = this.#options.clock.monotonicMs();
        this.settle(call, 'resolve', answer);
      },
      (error: unknown) => line.hasEnded || this.settle(call, 'reject', error),
    );
  }
}
