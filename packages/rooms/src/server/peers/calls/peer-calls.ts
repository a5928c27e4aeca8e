/** The calls of a server that has peers. */
import {
  BrokerError,
  BufferFull,
  ClientClosed,
  ClientError,
  ConnectionLost,
  NoBrokerReachable,
  OutcomeUnknown,
  RecordTooLarge,
  RequestTimedOut,
  SchemaMismatch,
} from '@odradek/client';
import { RoomError } from '../../../client/errors.ts';
import { RESERVED_SHARE, type Load } from '../../log/writes/server-ledger.ts';
import type { Owner, Shares } from '../shares/api.ts';
import { OnlyAtCaller, type Calls, type Procedure, type Route } from './api.ts';
import { Callee, type CalleeOptions, type Subject } from './callee.ts';
import { Errand, PATIENCE_MS, unanswered, type ErrandOptions, type OpenCall } from './errand.ts';
import { Line } from './line.ts';
import type { ErrorClasses } from './values.ts';

const SERVICE = 'calls';
/** An owner gives up a write after the same time as its caller. Its error should come first, because it names the cause. */
const OWNERS_ERROR_MS = 2000;
const OPEN_MAX = 100_000;
const WRITTEN_BYTES_MAX = 64 * 2 ** 20;

const ERRORS: ErrorClasses = {
  ...{ OnlyAtCaller, RoomError, SchemaMismatch, RecordTooLarge, BufferFull, OutcomeUnknown },
  ...{ BrokerError, ClientClosed, ConnectionLost, NoBrokerReachable, RequestTimedOut, ClientError },
  ...{ RangeError, TypeError, SyntaxError, ReferenceError },
};

export type PeerCallsParts = Omit<CalleeOptions & ErrandOptions, 'connect' | 'shares'>;

export class PeerCalls implements Calls {
  readonly #options: ErrandOptions;
  readonly #callee: Callee;
  /** By their queue, or by the id of their only call. */
  readonly #errands = new Map<string | number, Errand>();
  /** By name, so that readers of streams cannot crowd out the server's code. */
  readonly #open = new Map<string, { count: number }>();
  /** The open writes by topic. Each topic has a share of the limits, even if others have used them up. */
  readonly #loads = new Map<string, Load>();
  #nextId = 0;
  #writtenBytes = 0;
  #isClosed = false;

  /** `ownErrors` are further classes that errors keep on their way. */
  constructor(options: PeerCallsParts & { shares: Shares }, ownErrors: ErrorClasses) {
    const errors = { ...ownErrors, ...ERRORS };
    const callee = (this.#callee = new Callee(options));
    this.#options = {
      ...options,
      connect(owner, subject) {
        if (owner !== 'self') return Line.over(owner.open(SERVICE, subject), errors);
        const [near, far] = Line.pair();
        callee.serve(far, subject);
        return near;
      },
    };
    options.shares.serve(SERVICE, (channel, subject) => {
      Line.over(channel, errors, (line) => callee.serve(line, subject as Subject));
    });
    options.shares.onChange(() => {
      for (const errand of this.#errands.values()) errand.onNewMap();
    });
  }

  serve(name: string, procedure: Procedure<never, unknown>): void {
    this.#callee.procedures.set(name, procedure);
    this.#open.set(name, { count: 0 });
  }

  servers(): readonly Owner[] {
    return ['self', ...this.#options.shares.peers()];
  }

  async call(name: string, request: object, { to, queue, written }: Route): Promise<unknown> {
    const open = this.#open.get(name)!;
    const isWrite = written !== undefined;
    if (this.#isClosed) throw new ClientClosed('the room server is closed');
    const isFull = open.count >= OPEN_MAX || (isWrite && this.#writtenBytes > WRITTEN_BYTES_MAX);
    if (isFull && !(isWrite && this.#hasReserve(written.topic)))
      throw new BufferFull('too many calls wait for the room servers: await them');
    const { clock } = this.#options;
    const id = this.#nextId++;
    const errand = this.#errandOf(queue ?? id, to);
    let call: OpenCall;
    const giveUp = (): void => errand.settle(call, 'reject', unanswered(errand.cause));
    const timer = isWrite ? clock.setTimeout(giveUp, PATIENCE_MS + OWNERS_ERROR_MS) : undefined;
    open.count++;
    if (isWrite) this.#count(written, 1);
    try {
      return await new Promise((resolve, reject) =>
        errand.add((call = { id, name, request, wasSent: false, resolve, reject })),
      );
    } finally {
      if (timer !== undefined) clock.clearTimeout(timer);
      open.count--;
      if (isWrite) this.#count(written, -1);
    }
  }

  open(): void {
    this.#callee.open();
  }

  close(): void {
    this.#isClosed = true;
    for (const errand of this.#errands.values()) errand.close();
    this.#callee.close();
  }

  #hasReserve(topic: string): boolean {
    const { count = 0, bytes = 0 } = this.#loads.get(topic) ?? {};
    return count < OPEN_MAX * RESERVED_SHARE && bytes <= WRITTEN_BYTES_MAX * RESERVED_SHARE;
  }

  #count({ topic, bytes }: NonNullable<Route['written']>, sign: 1 | -1): void {
    if (!this.#loads.has(topic)) this.#loads.set(topic, { count: 0, bytes: 0 });
    const load = this.#loads.get(topic)!;
    load.count += sign;
    load.bytes += sign * bytes;
    this.#writtenBytes += sign * bytes;
  }

  #errandOf(key: string | number, to: Route['to']): Errand {
    if (!this.#errands.has(key))
      this.#errands.set(key, new Errand(this.#options, to, () => this.#errands.delete(key)));
    return this.#errands.get(key)!;
  }
}
