/** The one connection to a room server: logs in, connects again, and matches answers with requests. */
import { messageOf } from '@odradek/client/client-errors';
import { Lifecycle } from '@odradek/client/lifecycle';
import type { Clock, Connection, Random } from '@odradek/ports';
import { joined } from '@odradek/ports/joined';
import { utf8Length } from '@odradek/protocol/utf8';
import { nameBytesMaxOf } from '../../queries/virtual-topic.ts';
import { FrameReader, frameHead } from '../../wire/frames.ts';
import { HELLO_BYTES_MAX, PROTOCOL_VERSION } from '../../wire/messages.ts';
import type { FromPage, FromServer, MessageOf, PublicUser } from '../../wire/messages.ts';
import type { ConnectionStatus } from '../api.ts';
import { newWriter } from '../storage/format.ts';
import { OrderedMap } from '../store/ordered-map.ts';
import { Timer, retryMs } from '../timer.ts';
import { connectionMachine } from './connection.machine.ts';
import type { ConnectionState } from './connection.machine.ts';
import { claimEarly, retractionOf } from './early-requests.ts';
import type { EarlyRequests, Guess } from './early-requests.ts';
import { LentRows, type LendableRows } from './lent-rows.ts';
import { Liveness } from './liveness.ts';
import { serverTimeOf } from './server-time.ts';

export type Welcome = MessageOf<FromServer, 'welcome'>;
export type Answer = Extract<FromServer, { id: number }>;
type Request = MessageOf<FromPage, 'follow' | 'older' | 'count' | 'check' | 'verify' | 'review'>;
type WithoutId<Each> = Each extends unknown ? Omit<Each, 'id'> : never;

export interface OpenRequest {
  readonly id: number;
  /** No answer is delivered afterwards. */
  cancel(): void;
}

export interface ServerLinkOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly dial: () => Promise<Connection>;
  readonly fallBack: (() => void) | undefined;
  readonly credentials: (() => Promise<string>) | undefined;
  readonly writer: string;
  /** The id of the user whose outbox this is, if it is known. Called for each attempt, which fails before its `hello` if this rejects. */
  readonly owner: () => Promise<string | undefined>;
  /** What would be asked if the link were online now. */
  readonly guesses: () => Guess[];
  /** The link is online when this has resolved. */
  readonly admit: (welcome: Welcome) => Promise<void>;
  readonly onOtherUser: (user: PublicUser) => void;
  readonly hasUnanswered: () => boolean;
  readonly onStatus: () => void;
  readonly onMessage: (message: FromServer) => void;
}

/** One try to connect, and the connection that it has opened. What belongs to an earlier one is ignored. */
interface Attempt {
  readonly startedAtMs: number;
  owner?: string | undefined;
  connection?: Connection;
  /** What is sent at the end of this turn, in one message. */
  unsent: Uint8Array[];
  unsentBytes: number;
  /** What has come before the user and the app were admitted. */
  readonly earlyAnswers: [FromServer, Uint8Array][];
  /** One for each ping that waits for its pong, in their order. */
  readonly onPongs: (() => void)[];
  liveness?: Liveness;
  helloAtMs?: number;
  hasHeard?: boolean;
  serverTimeMs?: () => number;
  /** The highest time bound that the server has named (client/undone.ts). */
  boundMs?: number | undefined;
  onlineAtMs?: number;
  /** A problem that has not ended the connection. */
  lastError?: string;
}

type Status = Omit<ConnectionStatus, 'user' | 'storageProblem'>;
type Problem = Partial<Pick<Status, 'unauthenticated' | 'stalled'>>;

const FIRST_STATUS: Status = {
  ...{ connection: 'connecting', transport: undefined },
  ...{ lastError: undefined, unauthenticated: undefined, stalled: undefined },
};
export const FRAME_LIMITS = { messageBytes: 64 * 2 ** 20, bodyBytes: 64 * 2 ** 20 };
const WELCOME_MS = 30_000;
/** A WebSocket that fails after so long without a single byte may lead to a proxy that passes nothing. */
const MUTE_MS = 5_000;
/** After this time without a token, other tabs may try theirs. */
const TOKEN_MS = 5_000;
/** A connection that ends sooner after its welcome is a short one. */
const STABLE_MS = 10_000;
/** Short connections in a row double the pause only so many times, to 4 s, because each has shown that the server is there. */
const SHORT_CONNECTIONS_MAX = 2;
/** All tabs report the same change of the network. An attempt that is younger than this is not begun again. */
const FRESH_MS = 1_000;
/** How long a page expects the successor of a server that has stopped. */
const HANDOVER_MS = 30_000;
const UNSENT_BYTES_MAX = 4096;
/** With more, the page stops reading until it is online. */
const EARLY_ANSWERS_MAX = 100;
const PATIENCE_MAX = 16;
const EARLIER_NAME_LENGTH_MAX = 16 * 1024;
const ANSWERED = new Set('write join follow older count read check verify ping'.split(' '));
const LAST_ANSWERS = new Set(['done', 'checked', 'verified', 'reviewed', 'failed']);

export class ServerLink {
  /** Set while the link is online. */
  welcome: Welcome | undefined;
  /** Whether `credentials` has failed or hangs. */
  lacksToken = false;
  /** As in the session's status. */
  failedAttempts = 0;
  readonly lentRows: LentRows;
  readonly #options: ServerLinkOptions;
  readonly #tokenTimer: Timer;
  readonly #timer: Timer;
  readonly #requests = new Map<number, (answer: Answer, body: Uint8Array) => void>();
  readonly #state = new Lifecycle(connectionMachine, FIRST_STATUS, {
    dial: () => void this.#connect(),
    serve: () => this.#serve(),
    pause: () => this.#rest(true),
    stall: () => this.#rest(false),
    hangUp: () => this.#end('close'),
  });
  #attempt: Attempt | undefined;
  /** From a `hello` until the link is online. */
  #early: EarlyRequests | undefined;
  #lastId = 0;
  #failures = 0;
  #shortConnections = 0;
  #patience = 1;
  #returnMs = 0;
  #handoverEndMs = -Infinity;

  constructor(options: ServerLinkOptions) {
    this.#options = options;
    this.lentRows = new LentRows(options.clock);
    this.#tokenTimer = new Timer(options.clock);
    this.#timer = new Timer(options.clock);
  }

  /** The time by the server's clock. Undefined without a connection, or if the server is of an earlier release. */
  timeMs(): number | undefined {
    return this.#attempt?.serverTimeMs?.();
  }

  get boundMs(): number | undefined {
    return this.#attempt?.boundMs;
  }

  get status(): Status {
    const { context } = this.#state.getSnapshot();
    const { lastError = context.lastError } = this.#attempt ?? {};
    return { ...context, lastError };
  }

  get bufferedBytes(): number {
    return this.#attempt?.connection?.bufferedBytes ?? 0;
  }

  /** Connects at once, or checks the connection. */
  wake(): void {
    if (this.#isIn('online')) return this.#attempt!.liveness!.probe();
    this.#failures = 0;
    const ageMs = this.#options.clock.monotonicMs() - (this.#attempt?.startedAtMs ?? -Infinity);
    if (ageMs >= FRESH_MS) this.#state.send('retry.due');
  }

  /** Does nothing while the link is not online. */
  send(message: FromPage, body?: Uint8Array): void {
    if (this.welcome && !claimEarly(this.#early, message)) this.#send(message, body);
  }

  /**
   * Only while the link is online. The request ends with the connection, without an answer. A `follow` that names `references`
   * needs `rows`, which is as in `LentRows.open`.
   */
  request(
    request: WithoutId<Request>,
    onAnswer: (answer: Answer, body: Uint8Array) => void,
    rows?: () => LendableRows,
  ): OpenRequest {
    const early = claimEarly(this.#early, request);
    const id = early?.id ?? ++this.#lastId;
    const { welcome } = this;
    const fits =
      welcome?.laterVersions &&
      utf8Length(JSON.stringify(request.topic)) <= nameBytesMaxOf(welcome.limits);
    // A server would end the connection at a name that does not fit. It refuses the beginning of one as malformed.
    const topic = fits ? request.topic : request.topic.slice(0, EARLIER_NAME_LENGTH_MAX);
    const reason = `the query is too long for ${welcome?.laterVersions ? 'limits.recordBytes' : 'a server of 0.3.0'}`;
    this.#requests.set(
      id,
      topic === request.topic
        ? onAnswer
        : (answer, body) => onAnswer({ ...answer, reason } as Answer, body),
    );
    if (rows && request.type === 'follow') this.lentRows.open(id, request, rows);
    if (!early) this.send({ ...request, topic, id });
    return {
      id,
      cancel: () => {
        this.lentRows.cancel(id);
        if (this.#requests.delete(id) && request.type !== 'check')
          this.send({ type: 'cancel', id });
      },
    };
  }

  /** Does nothing while the link is not online. `onPong` is not called if the connection ends first. */
  ping(onPong = (): void => {}): void {
    if (!this.welcome) return;
    this.#attempt!.onPongs.push(onPong);
    this.#send({ type: 'ping' });
  }

  close(): void {
    this.#state.send('client.closed');
  }

  #isIn(state: ConnectionState): boolean {
    return this.#state.getSnapshot().value === state;
  }

  async #connect(): Promise<void> {
    const { dial, credentials, random, writer, owner } = this.#options;
    this.#end('destroy');
    const startedAtMs = this.#options.clock.monotonicMs();
    const attempt: Attempt = (this.#attempt = {
      startedAtMs,
      earlyAnswers: [],
      onPongs: [],
      unsent: [],
      unsentBytes: 0,
    });
    this.#timer.limit(WELCOME_MS, () => this.#fail(attempt, 'the server has not answered in time'));
    // The storage is asked while the socket opens.
    const identifying = owner().then(
      (id) => void (attempt.owner = id),
      (error: unknown) => this.#fail(attempt, messageOf(error)),
    );
    try {
      // The app's functions must not run within a transition of the machine.
      await undefined;
      const token = credentials && (await this.#firstToken(attempt));
      if (attempt !== this.#attempt) return;
      const connection = await dial();
      await identifying;
      if (attempt !== this.#attempt) return connection.destroy();
      this.#listen(attempt, connection);
      attempt.helloAtMs = this.#options.clock.monotonicMs();
      const hello = {
        type: 'hello',
        version: PROTOCOL_VERSION,
        writer,
        token,
        restarts: true,
      } as const;
      if (this.#isIn('identifying')) this.#send({ ...hello, writer: newWriter(random) });
      else this.#sendWithGuesses({ ...hello, user: attempt.owner, early: [] });
    } catch (error) {
      const isRejected = (error as Error | undefined)?.name === 'AuthenticationFailed';
      this.#fail(
        attempt,
        messageOf(error),
        isRejected ? { unauthenticated: messageOf(error) } : {},
      );
    }
  }

  /** Those that do not fit are asked after the welcome. */
  #sendWithGuesses(hello: MessageOf<FromPage, 'hello'>): void {
    let bytes = frameHead(hello).length;
    this.#early = new Map();
    for (const guess of this.#options.guesses()) {
      const message = guess.type === 'join' ? guess : { ...guess, id: ++this.#lastId };
      bytes += frameHead(message).length;
      if (bytes < HELLO_BYTES_MAX) this.#early.set(JSON.stringify(guess), message);
    }
    this.#send({ ...hello, early: [...this.#early.values()] });
  }

  async #firstToken(attempt: Attempt): Promise<string | undefined> {
    const note = (lacksToken: boolean): void => {
      if (attempt !== this.#attempt) return;
      this.#tokenTimer.clear();
      if (lacksToken === this.lacksToken) return;
      this.lacksToken = lacksToken;
      this.#options.onStatus();
    };
    if (attempt !== this.#attempt) return undefined;
    this.#tokenTimer.limit(TOKEN_MS, () => note(true));
    let token: string | undefined;
    try {
      return (token = await this.#token());
    } finally {
      note(token === undefined);
    }
  }

  async #token(): Promise<string> {
    const token: unknown = await this.#options.credentials!();
    if (typeof token === 'string' && token !== '') return token;
    throw new TypeError('the function `credentials` has returned no token');
  }

  #listen(attempt: Attempt, connection: Connection): void {
    const frames = new FrameReader(FRAME_LIMITS);
    attempt.connection = connection;
    connection.start({
      onBytes: (chunk, isOwned) => {
        if (attempt !== this.#attempt) return;
        attempt.hasHeard = true;
        attempt.liveness?.heard();
        try {
          frames.add(chunk, isOwned);
          for (let frame; attempt === this.#attempt && (frame = frames.next());)
            this.#receive(attempt, frame.message as FromServer, frame.body);
        } catch (error) {
          this.#fail(attempt, `the server's message cannot be used: ${messageOf(error)}`);
        }
      },
      onDrain() {},
      onClose: (cause) =>
        this.#fail(attempt, cause?.message ?? 'the server has closed the connection'),
    });
  }

  #receive(attempt: Attempt, message: FromServer, body: Uint8Array): void {
    switch (message.type) {
      case 'welcome':
        return void this.#welcomed(attempt, message);
      case 'bye':
        return this.#dismissed(attempt, message);
      case 'ping':
        return this.#send({ type: 'pong' });
      case 'pong':
        return attempt.onPongs.shift()?.();
      case 'renew':
        return void this.#renew(attempt);
    }
    if (this.welcome === undefined) {
      if (attempt.earlyAnswers.push([message, body]) > EARLY_ANSWERS_MAX)
        attempt.connection!.pause();
      return;
    }
    if (!('id' in message)) return this.#options.onMessage(message);
    if (message.type === 'records' && message.highMs! > attempt.boundMs!)
      attempt.boundMs = message.highMs;
    const onAnswer = this.#requests.get(message.id);
    if (LAST_ANSWERS.has(message.type)) this.#requests.delete(message.id);
    if (onAnswer) onAnswer(message, body);
    else if (message.type === 'records') this.lentRows.takeLate(message, body);
  }

  async #welcomed(attempt: Attempt, welcome: Welcome): Promise<void> {
    const { admit, onOtherUser, clock } = this.#options;
    attempt.boundMs = welcome.highMs;
    if (welcome.nowMs)
      attempt.serverTimeMs = serverTimeOf(clock, welcome.nowMs, attempt.helloAtMs!);
    try {
      if (attempt.owner !== undefined && attempt.owner !== welcome.user.id) {
        const stalled = `the data belongs to the user ${JSON.stringify(attempt.owner)}, but another user is signed in (OtherUser)`;
        this.#fail(attempt, stalled, { stalled });
        return onOtherUser(welcome.user);
      }
      if (this.#isIn('identifying')) return this.#fail(attempt, 'the user has changed');
      await admit(welcome);
      if (attempt === this.#attempt) this.#goOnline(attempt, welcome);
    } catch (error) {
      this.#fail(attempt, messageOf(error));
    }
  }

  #goOnline(attempt: Attempt, welcome: Welcome): void {
    if (!welcome.takesEarly) this.#early!.clear();
    const { transport = 'websocket' } = attempt.connection!;
    this.welcome = welcome;
    this.#state.send('user.welcomed', { ...FIRST_STATUS, connection: 'online', transport });
    // These go first, because the others may need their places in the server's limits.
    attempt.unsent.unshift(...[...this.#early!.values()].map(retractionOf));
    for (const guess of this.#early!.values()) {
      // The server may have referred to the rows that it has sent for a wrong guess.
      if (guess.type !== 'follow' || !guess.references) continue;
      this.lentRows.open(guess.id, guess, () => new OrderedMap());
      this.lentRows.cancel(guess.id);
    }
    this.#early = undefined;
    flush(attempt);
    attempt.connection!.resume();
    for (const answer of attempt.earlyAnswers.splice(0)) this.#receive(attempt, ...answer);
  }

  #serve(): void {
    const { clock, hasUnanswered, onStatus } = this.#options;
    const attempt = this.#attempt!;
    this.#timer.clear();
    this.#handoverEndMs = -Infinity;
    attempt.onlineAtMs = clock.monotonicMs();
    attempt.liveness = new Liveness({
      clock,
      connection: attempt.connection!,
      heartbeatMs: this.welcome!.heartbeatMs,
      patience: this.#patience,
      isWaiting: hasUnanswered,
      ping: () => {
        // A server that owes an answer has to show that it runs.
        if (hasUnanswered() || !attempt.connection!.ping?.()) this.ping();
      },
      onSilent: () => {
        this.#patience = Math.min(PATIENCE_MAX, 2 * this.#patience);
        this.#fail(attempt, 'the server does not answer');
      },
    });
    onStatus();
  }

  #dismissed(
    attempt: Attempt,
    { errorName, reason, returnMs }: MessageOf<FromServer, 'bye'>,
  ): void {
    if (returnMs) {
      this.#returnMs = Math.min(returnMs, HANDOVER_MS);
      this.#handoverEndMs = this.#options.clock.monotonicMs() + HANDOVER_MS;
    }
    const text = `${reason} (${errorName})`;
    const isHopeless =
      errorName === 'InvalidMessage' || (errorName === 'OtherUser' && this.#isIn('identifying'));
    if (isHopeless) return this.#fail(attempt, text, { stalled: text });
    this.#fail(attempt, text, errorName === 'Unauthenticated' ? { unauthenticated: text } : {});
    if (errorName === 'OtherUser') this.#state.send('user.doubted');
  }

  /** If no token comes, the server ends the connection when the old one expires. */
  async #renew(attempt: Attempt): Promise<void> {
    const { credentials, random, clock } = this.#options;
    for (let failures = 0; credentials && attempt === this.#attempt; failures++)
      try {
        const token = await this.#token();
        if (attempt === this.#attempt) this.#send({ type: 'token', token });
        return;
      } catch (error) {
        if (attempt !== this.#attempt) return;
        attempt.lastError = `no new token: ${messageOf(error)}`;
        this.#options.onStatus();
        await new Promise<void>((resolve) => {
          const delayMs = retryMs(random, failures);
          if (this.welcome === undefined) clock.setTimeout(resolve, delayMs);
          else this.#timer.set(delayMs, resolve);
        });
      }
  }

  #send(message: FromPage, body?: Uint8Array): void {
    const attempt = this.#attempt;
    if (attempt?.connection === undefined) return;
    const head = frameHead(message, body?.length);
    const bytes = head.length + (body?.length ?? 0);
    if (attempt.unsent.push(head) === 1) void Promise.resolve().then(() => flush(attempt));
    if (body !== undefined) attempt.unsent.push(body);
    attempt.unsentBytes += bytes;
    // Whoever looks at `bufferedBytes` next must see a large upload.
    const isLarge = attempt.unsentBytes >= UNSENT_BYTES_MAX && !this.#early;
    if (isLarge || message.type === 'ping') flush(attempt);
    attempt.liveness?.sent(bytes, ANSWERED.has(message.type));
  }

  #fail(attempt: Attempt, lastError: string, { unauthenticated, stalled }: Problem = {}): void {
    if (attempt !== this.#attempt) return;
    const { clock, fallBack } = this.#options;
    const { hasHeard, connection, helloAtMs = Infinity } = attempt;
    const isMute = !hasHeard && clock.monotonicMs() - helloAtMs >= MUTE_MS;
    if (fallBack && isMute && connection!.transport !== 'http') {
      fallBack();
      this.#state.send('retry.due');
      return;
    }
    this.failedAttempts++;
    const status = { ...FIRST_STATUS, lastError, unauthenticated, stalled };
    const event = stalled === undefined ? 'attempt.failed' : 'attempt.hopeless';
    this.#state.send(event, { ...status, connection: 'offline' });
  }

  #rest(isRetried: boolean): void {
    const { clock, random, onStatus } = this.#options;
    const onlineMs = clock.monotonicMs() - (this.#attempt?.onlineAtMs ?? Infinity);
    if (onlineMs >= STABLE_MS) this.#shortConnections = 0;
    if (onlineMs >= 0) this.#failures = Math.min(this.#shortConnections++, SHORT_CONNECTIONS_MAX);
    if (onlineMs >= PATIENCE_MAX * STABLE_MS) this.#patience = 1;
    this.#end('destroy');
    if (isRetried)
      this.#timer.set(
        clock.monotonicMs() < this.#handoverEndMs
          ? 1 + (random.uint32() % this.#returnMs)
          : retryMs(random, this.#failures++),
        () => this.#state.send('retry.due'),
      );
    onStatus();
  }

  #end(how: 'close' | 'destroy'): void {
    const attempt = this.#attempt;
    this.#attempt = this.welcome = undefined;
    this.#timer.clear();
    this.#tokenTimer.clear();
    this.#requests.clear();
    this.lentRows.clear();
    attempt?.liveness?.stop();
    if (attempt === undefined) return;
    if (how === 'close') flush(attempt);
    attempt.unsent = [];
    attempt.connection?.[how]();
  }
}

/** The connection owns what it is given, and a write may have to be sent again. A body follows a head, so it is copied. */
function flush(attempt: Attempt): void {
  const { unsent, connection } = attempt;
  if (unsent.length === 0) return;
  attempt.unsent = [];
  attempt.unsentBytes = 0;
  connection!.send([joined(unsent)]);
}
