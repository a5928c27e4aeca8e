/** One request, from its admission to the end of its response. What it holds is given back when it is over. */
import type { Clock, TimerHandle } from '@odradek/ports';
import { checkUser, type Identity } from '@odradek/rooms/server';
import { HttpError, unavailable, type Call } from '../call.ts';
import { identify, type Identification } from '../identify.ts';
import type { RefusalLog } from '../refusal-log.ts';
import type { Budget, Holder } from './budget.ts';
import type { BodyReader, Exchange } from './exchange.ts';

/** Requests that wait for the start of the rooms or for `authenticate`. Anybody can send them. */
export const STRANGERS_MAX = 2_048;
export const BODY_TIMEOUT_MS = 30_000;
export const BUDGET_TIMEOUT_MS = 10_000;
const BEARER = /^bearer +(\S+)$/i;

export interface Account extends Holder {
  readonly id: string;
  calls: number;
}

/** What the calls of one handler share. */
export interface Front {
  readonly clock: Clock;
  readonly identification: Identification;
  readonly logRefusal: RefusalLog;
  readonly budget: Budget;
  readonly accounts: Map<string, Account>;
  /** Requests without a user get the budget of one user together. */
  readonly ofStrangers: Holder;
  readonly waitingMax: number;
  waiting: number;
  strangers: number;
}

export class OpenCall implements Call {
  readonly method: string;
  isOver = false;
  readonly #exchange: Exchange;
  readonly #front: Front;
  readonly #listeners = new Set<() => void>();
  #query: URLSearchParams | undefined;
  #account: Account | undefined;
  #isKeptOpen = false;

  constructor(exchange: Exchange, front: Front) {
    this.method = exchange.method;
    this.#exchange = exchange;
    this.#front = front;
  }

  get url(): string {
    return this.#exchange.url;
  }

  get headers(): Call['headers'] {
    return this.#exchange.headers;
  }

  get address(): string | undefined {
    return this.#exchange.address;
  }

  get query(): URLSearchParams {
    const { target } = this.#exchange;
    const at = target.indexOf('?');
    return (this.#query ??= new URLSearchParams(at < 0 ? '' : target.slice(at + 1)));
  }

  get token(): string | undefined {
    const bearer = BEARER.exec(this.header('authorization') ?? '')?.[1];
    return bearer ?? this.query.get('access_token') ?? undefined;
  }

  header(name: string): string | undefined {
    return this.#exchange.header(name);
  }

  onOver(listener: () => void): void {
    if (this.isOver) listener();
    else this.#listeners.add(listener);
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const listener of this.#listeners) listener();
    this.#listeners.clear();
  }

  /** Waits for something that is not up to the client. Until its user is known, the call counts as a stranger. */
  async waitFor<T>(begin: () => Promise<T>, timeoutMs: number, late: () => Error): Promise<T> {
    const front = this.#front;
    const weight = this.#account === undefined ? 1 : 0;
    if (front.strangers + weight > STRANGERS_MAX)
      throw unavailable('too many clients are signing in');
    front.strangers += weight;
    try {
      return await this.#within(timeoutMs, late, (resolve, reject) => {
        begin().then(resolve, reject);
      });
    } finally {
      front.strangers -= weight;
    }
  }

  async identify(token: string | undefined = this.token): Promise<Identity> {
    const { identification, clock, logRefusal } = this.#front;
    const { ruleTimeoutMs } = identification.app.limits;
    const ask = async (): Promise<Identity | undefined> => {
      try {
        return await identify(this.method, this.#exchange, token, identification);
      } catch (error) {
        // Once the call is over, nobody waits for this error.
        if (this.isOver) logRefusal('authenticate has failed', { error });
        throw error;
      }
    };
    let identity: Identity | undefined;
    try {
      identity = await this.waitFor(
        ask,
        ruleTimeoutMs,
        () => new Error(`no answer within ${ruleTimeoutMs} ms`),
      );
      if (identity !== undefined) checkUser(identity.user);
    } catch (error) {
      if (error instanceof HttpError) throw error;
      logRefusal('authenticate has failed', { error });
      throw unavailable('the server cannot check who you are now');
    }
    if (
      identity === undefined ||
      (identity.expiresAtMs ?? Infinity) <= clock.wallTimeMs() ||
      identity.user.id !== (this.#account ??= this.#enter(identity.user.id)).id
    )
      throw new HttpError(401, 'you are not signed in', { 'www-authenticate': 'Bearer' });
    return identity;
  }

  /** For a request whose user is known in another way. */
  belongTo(userId: string): void {
    this.#account ??= this.#enter(userId);
  }

  async readBody(bytesMax: number): Promise<Uint8Array> {
    const tooLarge = (): HttpError =>
      new HttpError(413, `the body may have at most ${bytesMax} bytes`);
    if (Number(this.header('content-length')) > bytesMax) throw tooLarge();
    this.#checkEncoding();
    const { budget } = this.#front;
    const holder = this.#account ?? this.#front.ofStrangers;
    let body: Uint8Array = new Uint8Array(0);
    let length = 0;
    this.onOver(() => budget.give(holder, length));
    const late = (): HttpError => new HttpError(408, 'the body has not arrived in time');
    return this.#within(BODY_TIMEOUT_MS, late, (resolve, reject) => {
      const refuse = (error: HttpError): false => (reject(error), false);
      const add = (chunk: Uint8Array): boolean => {
        if (this.isOver) return false;
        const end = length + chunk.length;
        if (end > bytesMax) return refuse(tooLarge());
        if (!budget.take(holder, chunk.length, length))
          return refuse(unavailable('the server has no memory for this request now'));
        if (length === 0) body = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
        else {
          // A list of tiny chunks would need far more memory than their bytes.
          if (end > body.length) body = grown(body, Math.min(2 * end, bytesMax));
          body.set(chunk, length);
        }
        length = end;
        return true;
      };
      this.#exchange.read(add, () => resolve(body.subarray(0, length)));
    });
  }

  streamBody(): AsyncIterable<Uint8Array> {
    this.#checkEncoding();
    const reader = this.#exchange.openBody();
    this.onOver(() => reader.release());
    return chunksOf(reader);
  }

  #checkEncoding(): void {
    if ((this.header('content-encoding') ?? 'identity') !== 'identity')
      throw new HttpError(415, 'the body must not be compressed');
  }

  async reserve(bytes: number): Promise<(bytes?: number) => void> {
    const { budget } = this.#front;
    const holder = this.#account ?? this.#front.ofStrangers;
    const release = (kept = 0): void => {
      if (this.isOver || bytes === 0) kept = 0;
      if (kept === 0) this.#listeners.delete(release);
      const given = bytes - kept;
      bytes = kept;
      budget.give(holder, given);
    };
    const hold = (): (() => void) => (this.onOver(release), release);
    if (budget.take(holder, bytes)) return hold();
    let giveUp: (() => void) | undefined;
    const late = (): HttpError => unavailable('the server has no memory for this response now');
    return this.#within<() => void>(BUDGET_TIMEOUT_MS, late, (resolve) => {
      giveUp = budget.wait(holder, bytes, () => resolve(hold()));
    }).finally(() => giveUp?.());
  }

  keepOpen(): void {
    const front = this.#front;
    if (this.#isKeptOpen) return;
    if (front.waiting >= front.waitingMax)
      throw unavailable(`${front.waitingMax} requests are waiting, which is the limit`);
    this.#isKeptOpen = true;
    front.waiting++;
    this.onOver(() => front.waiting--);
  }

  #enter(id: string): Account {
    const { accounts, identification } = this.#front;
    // A reader needs a request for each room.
    const { rooms, connections } = identification.app.limits.user;
    const account = accounts.get(id) ?? { id, calls: 0, bytes: 0 };
    if (account.calls >= rooms + connections)
      throw new HttpError(429, `a user may have ${rooms + connections} open requests`, {
        'retry-after': '1',
      });
    accounts.set(id, account);
    account.calls++;
    this.onOver(() => --account.calls === 0 && accounts.delete(id));
    return account;
  }

  /** Rejects after `timeoutMs`, and when the call is over. */
  #within<T>(
    timeoutMs: number,
    late: () => Error,
    begin: (resolve: (value: T) => void, reject: (error: unknown) => void) => void,
  ): Promise<T> {
    const { clock } = this.#front;
    let timer: TimerHandle | undefined;
    let onOver: () => void;
    return new Promise<T>((resolve, reject) => {
      this.onOver((onOver = () => reject(unavailable('the request has ended'))));
      if (this.isOver) return;
      timer = clock.setTimeout(() => reject(late()), timeoutMs);
      begin(resolve, reject);
    }).finally(() => {
      this.#listeners.delete(onOver);
      if (timer !== undefined) clock.clearTimeout(timer);
    });
  }
}

async function* chunksOf(reader: BodyReader): AsyncIterable<Uint8Array> {
  for (let chunk = await reader.next(); chunk; chunk = await reader.next()) yield chunk;
}

function grown(bytes: Uint8Array, length: number): Uint8Array {
  const larger = new Uint8Array(length);
  larger.set(bytes);
  return larger;
}
