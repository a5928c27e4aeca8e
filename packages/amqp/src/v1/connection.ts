/** Opens and closes a connection of AMQP 1.0, and routes each frame to its session. */
import { Commands } from '../connection/commands.ts';
import type { Input } from '../connection/input.ts';
import { SERVER_PROPERTIES, type Peer, type Protocol } from '../connection/peer.ts';
import { AmqpError, asAmqpError } from '../errors.ts';
import { CHANNEL_MAX, COST_BYTES, FRAME_BYTES_MAX, HEARTBEAT_MS } from '../limits.ts';
import type { Release } from '../servers/claims.ts';
import {
  mapOf,
  numberIn,
  symbol,
  tableIn,
  textIn,
  uint,
  ushort,
  type Value,
} from '../values/value.ts';
import { symbols } from '../values/write-value.ts';
import { capabilitiesIn } from './address.ts';
import { composite, errorOf, readFrame, writeFrame, type Frame, type Of } from './frames.ts';
import { Handshake } from './handshake.ts';
import type { ConnectionFacts } from './link.ts';
import { Session } from './session.ts';
import { OpenTransactions } from './transactions.ts';

const FRAME_BYTES_MIN = 512;
/** The server does not send heartbeats more often than a client with this timeout needs them. */
const IDLE_TIMEOUT_MS_MIN = 100;
const SOLE = 'sole-connection-for-container';
const CAPABILITIES = ['ANONYMOUS-RELAY', 'SHARED-SUBS', 'LINK_PAIR_V1_0', 'DELAYED_DELIVERY', SOLE];
/** Qpid JMS makes up such a client id if the program sets none. It is unique without a claim. */
const RANDOM_ID = /^ID:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}:\d+$/;
const CLIENT_ID_LENGTH_MAX = 4_096;

export class Connection1 implements Protocol {
  readonly #peer: Peer;
  readonly #handshake: Handshake;
  /** Orders the frames of the connection itself. Each session orders its own frames. */
  readonly #commands: Commands;
  /** By channel. The server answers each session on the client's channel number. */
  readonly #sessions = new Map<number, Session>();
  /** Sessions that the client has ended, and whose commands still run. */
  readonly #ending = new Set<Session>();
  /** Undefined until the client has sent `open`. */
  #facts: ConnectionFacts | undefined;
  #releaseClientId: Release | undefined;
  #hasSentOpen = false;
  #isClosing = false;

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#handshake = new Handshake(peer);
    this.#commands = new Commands(peer.socket, peer.services.work, (error) =>
      peer.fail(asAmqpError(error)),
    );
    peer.socket.onWritable = () => {
      // The line comes first, because small messages could congest the socket again.
      peer.outgoing.wake();
      this.#sessions.forEach((it) => it.wake());
    };
  }

  read(input: Input): boolean {
    if (!this.#handshake.read(input, () => this.#peer.socket.onReadable())) return false;
    const frame = readFrame(input);
    if (frame !== undefined) this.#commands.run(() => this.#handle(frame), frame.memoryBytes);
    return frame !== undefined;
  }

  fail(error: AmqpError): void {
    if (!this.#handshake.isDone) return this.#peer.socket.end();
    if (this.#isClosing) return;
    this.#isClosing = true;
    for (const session of this.#sessions.values()) session.silence();
    // A close must follow an open.
    if (!this.#hasSentOpen) this.#sendOpen();
    this.#send(composite('close', { error: errorOf(error) }));
  }

  async release(): Promise<void> {
    await this.#commands.idle();
    await this.#releaseSessions(false).finally(this.#releaseClientId);
  }

  async #releaseSessions(isOrderly: boolean): Promise<void> {
    const sessions = [...this.#sessions.values(), ...this.#ending];
    this.#sessions.clear();
    await Promise.all(sessions.map((it) => it.release(isOrderly)));
  }

  #handle(frame: Frame): void | Promise<void> {
    const { body, channel } = frame;
    if (body?.type === 'close') return this.#close(body.error === undefined);
    if (body === undefined || this.#isClosing) return;
    if (body.type === 'open' && this.#facts === undefined) return this.#open(body);
    const session = this.#sessions.get(channel);
    if (session !== undefined && body.type === 'end') {
      this.#sessions.delete(channel);
      this.#ending.add(session);
      return session.end().finally(() => {
        this.#ending.delete(session);
        this.#peer.state.give(COST_BYTES.channel);
      });
    }
    if (session !== undefined) return session.receive(frame, body);
    if (this.#facts === undefined || body.type !== 'begin' || channel > CHANNEL_MAX)
      throw new AmqpError('not-allowed', `channel ${channel} has no session for ${body.type}`);
    this.#peer.state.take(COST_BYTES.channel);
    this.#sessions.set(channel, new Session(this.#peer, this.#facts, channel, body));
  }

  async #open(frame: Of<'open'>): Promise<void> {
    const { containerId, hostname, maxFrameSize, idleTimeOut, desired, properties } = frame;
    const peer = this.#peer;
    const frameBytesMax = Math.min(FRAME_BYTES_MAX, numberIn(maxFrameSize) ?? Infinity);
    const timeoutMs = numberIn(idleTimeOut) ?? 0;
    if (frameBytesMax < FRAME_BYTES_MIN)
      throw new AmqpError('not-allowed', `max-frame-size must be at least ${FRAME_BYTES_MIN}`);
    if (timeoutMs > 0 && timeoutMs < IDLE_TIMEOUT_MS_MIN)
      throw new AmqpError(
        'not-allowed',
        `idle-time-out must be at least ${IDLE_TIMEOUT_MS_MIN} ms`,
      );
    this.#facts = {
      containerId: textIn(containerId) ?? '',
      isJms: capabilitiesIn(desired).includes(SOLE),
      settlesSeen: textIn(tableIn(properties).get('product')) === 'QpidJMS',
      transactions: new OpenTransactions(peer),
      frameBytesMax,
    };
    // Other host names are those of the server, as in RabbitMQ.
    await peer.enter(/^vhost:(.*)$/s.exec(textIn(hostname) ?? '')?.[1] ?? '/');
    if (this.#isClosing) return;
    // A claim may have to wait longer than a handshake may take.
    peer.opened();
    if (this.#facts.isJms) await this.#claim(this.#facts.containerId);
    if (this.#isClosing) return;
    this.#sendOpen();
    peer.socket.watchHeartbeats({
      sendEveryMs: timeoutMs / 2,
      silenceMsMax: 2 * HEARTBEAT_MS,
      send: () => writeFrame(peer.socket.output, 0),
      onSilence: () =>
        peer.fail(
          new AmqpError('limit-exceeded', `the client was silent for ${2 * HEARTBEAT_MS} ms`),
        ),
    });
  }

  async #claim(clientId: string): Promise<void> {
    const peer = this.#peer;
    if (RANDOM_ID.test(clientId)) return;
    if (clientId.length > CLIENT_ID_LENGTH_MAX)
      throw new AmqpError('not-allowed', `a client id may have ${CLIENT_ID_LENGTH_MAX} characters`);
    this.#releaseClientId = await peer.services.claims.take(
      `client/${peer.lease.prefix}/${clientId}`,
    );
    if (this.#releaseClientId !== undefined || this.#isClosing) return;
    // By these fields, JMS clients know that it is the client id which is refused.
    const error = new AmqpError('resource-locked', `the client id '${clientId}' is in use`);
    const info = mapOf([['invalid-field', symbol('container-id')]], symbol);
    this.#isClosing = true;
    this.#sendOpen({ 'amqp:connection-establishment-failed': true });
    this.#send(composite('close', { error: errorOf(error, 'amqp:invalid-field', info) }));
    peer.fail(error);
  }

  #sendOpen(more: Readonly<Record<string, Value>> = {}): void {
    this.#hasSentOpen = true;
    const node = `odradek-${this.#peer.services.servers.run}`;
    this.#send(
      composite('open', {
        containerId: node,
        maxFrameSize: uint(FRAME_BYTES_MAX),
        channelMax: ushort(CHANNEL_MAX),
        idleTimeOut: uint(HEARTBEAT_MS),
        offered: symbols(CAPABILITIES),
        properties: mapOf(Object.entries({ ...SERVER_PROPERTIES, node, ...more }), symbol),
      }),
    );
  }

  /** The answer tells the client that its messages are stored, and that its temporary queues are gone. */
  async #close(isOrderly: boolean): Promise<void> {
    const peer = this.#peer;
    if (this.#isClosing) return peer.socket.end();
    await this.#releaseSessions(isOrderly);
    await Promise.all([peer.allStored(), this.#releaseClientId?.()]);
    await peer.services.upkeep.connectionEnded(peer.owner.connection);
    if (!this.#isClosing) this.#send(composite('close'));
    this.#isClosing = true;
    peer.socket.end();
  }

  #send(body: Value): void {
    writeFrame(this.#peer.socket.output, 0, body);
  }
}
