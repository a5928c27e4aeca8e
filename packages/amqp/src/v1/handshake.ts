/**
 * The server's side of the handshake that starts an AMQP 1.0 connection. The server exchanges protocol headers with the
 * client, and authenticates the client with SASL (part 5 of the AMQP standard).
 */
import type { Input } from '../connection/input.ts';
import type { LoginExchange } from '../connection/logins.ts';
import type { Peer } from '../connection/peer.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { FRAME_BYTES_MAX } from '../limits.ts';
import { areEqual } from '../values/bytes.ts';
import { textIn, ubyte, type Value } from '../values/value.ts';
import { symbols } from '../values/write-value.ts';
import { AMQP_HEADER, SASL_HEADER, composite, readFrame, writeFrame } from './frames.ts';

const OUTCOME_OK = 0;
const OUTCOME_REFUSED = 1;
const NO_TOKEN = new Uint8Array(0);

/** The step of the handshake that the server waits for. 'check' is the check of the client's token. */
type Phase = 'first header' | 'sasl-init' | 'sasl-response' | 'check' | 'second header' | 'done';

export class Handshake {
  readonly #peer: Peer;
  #phase: Phase = 'first header';
  #login: LoginExchange | undefined;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  get isDone(): boolean {
    return this.#phase === 'done';
  }

  /**
   * Returns true when the remaining input consists of AMQP frames. A client may send ahead while its token is checked.
   * So the function calls `readAgain` after each check.
   */
  read(input: Input, readAgain: () => void): boolean {
    while (this.#phase !== 'done') {
      if (this.#phase === 'check') {
        if (input.peek(FRAME_BYTES_MAX) === undefined) return false;
        throw new AmqpError('limit-exceeded', 'the client sends too much before it has logged in');
      }
      if (this.#phase === 'first header' || this.#phase === 'second header') {
        const header = input.take(AMQP_HEADER.length);
        if (header === undefined) return false;
        this.#answerHeader(header);
        continue;
      }
      const frame = readFrame(input);
      if (frame === undefined) return false;
      const { body } = frame;
      if (body?.type !== this.#phase)
        throw new AmqpError('not-allowed', `the server expects ${this.#phase}`);
      if (body.type === 'sasl-init')
        this.#login = this.#peer.beginLogin(textIn(body.mechanism) ?? '');
      this.#phase = 'check';
      this.#check(body.response instanceof Uint8Array ? body.response : NO_TOKEN)
        .then(readAgain)
        .catch((error: unknown) => this.#peer.fail(asAmqpError(error)));
    }
    return true;
  }

  #answerHeader(header: Uint8Array): void {
    const { socket, logins } = this.#peer;
    const isFirst = this.#phase === 'first header';
    if (isFirst && areEqual(header, SASL_HEADER)) {
      socket.output.raw(SASL_HEADER);
      this.#send(composite('sasl-mechanisms', { mechanisms: symbols(logins.mechanisms) }));
      this.#phase = 'sasl-init';
      return;
    }
    const mustLogIn = isFirst && logins.withoutLogin === undefined;
    socket.output.raw(mustLogIn ? SASL_HEADER : AMQP_HEADER);
    if (mustLogIn) throw new AmqpError('access-refused', 'the client must log in with SASL');
    if (!areEqual(header, AMQP_HEADER))
      throw new AmqpError('malformed', 'the header is not AMQP 1.0');
    if (isFirst) this.#peer.loggedIn(logins.withoutLogin!);
    this.#phase = 'done';
  }

  async #check(token: Uint8Array): Promise<void> {
    const step = (await this.#login?.next(token)) ?? {
      kind: 'failed',
      reason: 'unknown mechanism',
    };
    if (step.kind === 'failed') {
      this.#send(composite('sasl-outcome', { code: ubyte(OUTCOME_REFUSED) }));
      throw new AmqpError('access-refused', `authentication failed: ${step.reason}`);
    }
    if (step.kind === 'challenge') {
      this.#phase = 'sasl-response';
      return this.#send(composite('sasl-challenge', { challenge: step.token }));
    }
    this.#peer.loggedIn(step.user, step);
    this.#phase = 'second header';
    const additionalData = step.token.length > 0 ? step.token : undefined;
    this.#send(composite('sasl-outcome', { code: ubyte(OUTCOME_OK), additionalData }));
  }

  #send(body: Value): void {
    writeFrame(this.#peer.socket.output, 'sasl', body);
  }
}
