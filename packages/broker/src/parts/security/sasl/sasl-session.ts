/**
 * Handles the SASL authentication of one connection. The client chooses a mechanism with SaslHandshake, and then sends
 * the mechanism's messages (tokens) in SaslAuthenticate requests. If the authentication fails, the connection ends. If
 * it succeeds, a session begins. If this session has a time limit, the client later has to authenticate again
 * (KIP-368).
 */
import {
  ApiKey,
  ErrorCode,
  type SaslAuthenticateRequest,
  type SaslHandshakeRequest,
} from '@odradek/protocol';
import { ANONYMOUS, type ClientLogin } from '../../../security/principal.ts';
import { NO_TOKEN, failed, type SaslExchange, type SaslStep } from '../../../security/exchange.ts';
import { SessionTerm } from './session-term.ts';
import {
  SaslReply,
  type Login,
  type RawReply,
  type SaslSessionOptions,
} from '../../../security/logins.ts';

/** More than any client needs: two ApiVersions requests, a handshake, and the tokens of a mechanism. */
const REQUESTS_MAX = 20;
const BEFORE_AUTHENTICATION: ReadonlySet<number> = new Set([
  ApiKey.ApiVersions,
  ApiKey.SaslHandshake,
  ApiKey.SaslAuthenticate,
]);
/**
 * The APIs with which an authenticated client can authenticate again. The client must use the same connection, user and
 * mechanism.
 */
const TO_AUTHENTICATE_AGAIN: ReadonlySet<number> = new Set([
  ApiKey.SaslHandshake,
  ApiKey.SaslAuthenticate,
]);
/** Kafka has the same limit. Without it a client could keep the broker busy with authentication. */
const REAUTHENTICATION_INTERVAL_MS_MIN = 1_000;

interface Chosen {
  readonly mechanism: string;
  readonly exchange: SaslExchange;
  /** The tokens have no request header, because the client has sent SaslHandshake in version 0. */
  readonly isRaw: boolean;
}

interface Session {
  readonly mechanism: string;
  readonly user: string;
  readonly term: SessionTerm;
  readonly login: ClientLogin | undefined;
}

export class SaslSession implements Login {
  readonly #options: SaslSessionOptions;
  #chosen: Chosen | undefined;
  #session: Session | undefined;
  #requests = 0;

  constructor(options: SaslSessionOptions) {
    this.#options = options;
  }

  /** Whether the next frame is a token without a request header. */
  get expectsRawToken(): boolean {
    return this.#chosen?.isRaw === true;
  }

  /** Whether the client has no session at the moment. It can begin a new one by authenticating again. */
  get hasEnded(): boolean {
    return this.#session?.term.hasEnded !== false;
  }

  /** Why a request may not be handled now. Undefined if it may. */
  refusalOf(apiKey: number): string | undefined {
    if (this.#session !== undefined) {
      const { term } = this.#session;
      if (!term.hasEnded || TO_AUTHENTICATE_AGAIN.has(apiKey)) return undefined;
      return term.isRevoked
        ? 'the session has ended, because the credentials of its login were removed'
        : 'the session has ended, and the client has not authenticated again';
    }
    this.#requests += 1;
    if (this.#requests > REQUESTS_MAX)
      return 'the client sent too many requests before it authenticated';
    return BEFORE_AUTHENTICATION.has(apiKey)
      ? undefined
      : `API key ${apiKey} was used before authentication: this listener requires SASL`;
  }

  /** Answers the requests of the authentication. Undefined for all others. */
  answer(apiKey: number, version: number, body: unknown): Promise<SaslReply> | undefined {
    if (apiKey === ApiKey.SaslHandshake && this.#mayBegin)
      return this.#handshake(version, (body as SaslHandshakeRequest).mechanism);
    if (apiKey === ApiKey.SaslAuthenticate && (this.#session === undefined || this.#chosen))
      return this.#authenticate((body as SaslAuthenticateRequest).authBytes);
    return undefined;
  }

  async answerRawToken(token: Uint8Array): Promise<RawReply> {
    const { step } = await this.#next(this.#chosen!, token);
    return step.kind === 'failed'
      ? { token: undefined, failure: step.reason }
      : { token: step.token, failure: undefined };
  }

  get #mayBegin(): boolean {
    if (this.#session === undefined) return true;
    const { startedMs, lifetimeMs } = this.#session.term;
    const ageMs = this.#options.clock.monotonicMs() - startedMs;
    return lifetimeMs !== Infinity && ageMs >= REAUTHENTICATION_INTERVAL_MS_MIN;
  }

  async #handshake(version: number, mechanism: string): Promise<SaslReply> {
    const { listener, clock } = this.#options;
    const mechanisms = [...listener.mechanisms.keys()];
    const chosen = listener.mechanisms.get(mechanism);
    const isRaw = version === 0;
    if (this.#chosen !== undefined || (this.#session !== undefined && isRaw))
      return new SaslReply(
        { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms },
        'the client sent a SaslHandshake that does not belong here',
      );
    if (chosen === undefined || mechanism !== (this.#session?.mechanism ?? mechanism)) {
      await this.#delayFailure(clock.monotonicMs());
      return new SaslReply(
        { errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM, mechanisms },
        `the client asked for another SASL mechanism than ${this.#session?.mechanism ?? mechanisms.join(' or ')}`,
      );
    }
    this.#chosen = { mechanism, exchange: chosen.begin(), isRaw };
    return new SaslReply({ errorCode: ErrorCode.NONE, mechanisms });
  }

  async #authenticate(token: Uint8Array): Promise<SaslReply> {
    const chosen = this.#chosen;
    if (chosen === undefined)
      return new SaslReply(
        {
          errorCode: ErrorCode.ILLEGAL_SASL_STATE,
          errorMessage: 'SaslHandshake must come before SaslAuthenticate',
          authBytes: NO_TOKEN,
        },
        'the client sent SaslAuthenticate before SaslHandshake',
      );
    const { step, lifetimeMs } = await this.#next(chosen, token);
    if (step.kind !== 'failed')
      return new SaslReply({
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        authBytes: step.token,
        sessionLifetimeMs: lifetimeMs,
      });
    return new SaslReply(
      {
        errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED,
        errorMessage: `Authentication failed: the credentials for ${chosen.mechanism} are invalid`,
        authBytes: NO_TOKEN,
      },
      step.reason,
    );
  }

  async #next(
    { exchange, mechanism }: Chosen,
    token: Uint8Array,
  ): Promise<{ readonly step: SaslStep; readonly lifetimeMs: number }> {
    const startedMs = this.#options.clock.monotonicMs();
    let step = await exchange.next(token);
    if (step.kind === 'authenticated' && step.user !== (this.#session?.user ?? step.user))
      step = failed('the client authenticated again as another user');
    // A client that logs in must not get the rights of clients without authentication.
    if (step.kind === 'authenticated' && step.user === ANONYMOUS.name)
      step = failed(
        `the user name ${ANONYMOUS.name} is reserved for clients without authentication`,
      );
    if (step.kind === 'authenticated') return { step, lifetimeMs: this.#begin(mechanism, step) };
    if (step.kind === 'failed') await this.#delayFailure(startedMs);
    return { step, lifetimeMs: 0 };
  }

  /** Returns the time until the client must authenticate again, or 0. */
  #begin(mechanism: string, step: Extract<SaslStep, { kind: 'authenticated' }>): number {
    const { clock, listener, onAuthenticated } = this.#options;
    const { user, login } = step;
    const before = this.#session;
    const term = new SessionTerm(step, listener.mechanisms.get(mechanism)!.sessionMsMax, clock);
    this.#chosen = undefined;
    if (before?.login !== undefined && login !== undefined) before.login.secret = login.secret;
    const kept = before?.login ?? login;
    this.#session = { mechanism, user, term, login: kept };
    if (before === undefined)
      onAuthenticated({ type: 'User', name: user, ...(kept && { login: kept }) });
    return term.lifetimeMs === Infinity ? 0 : Math.ceil(term.lifetimeMs);
  }

  /** All failed logins take the same time, so that the time does not reveal the reason. */
  #delayFailure(startedMs: number): Promise<void> {
    const { clock, listener } = this.#options;
    const leftMs = startedMs + listener.failureDelayMs - clock.monotonicMs();
    return new Promise((resolve) => clock.setTimeout(resolve, Math.max(0, leftMs)));
  }
}
