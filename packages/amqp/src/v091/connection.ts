/** Opens and closes a connection of AMQP 0-9-1, and routes each frame to its channel. */
import { utf8Encode } from '@odradek/protocol';
import { Commands } from '../connection/commands.ts';
import type { Input } from '../connection/input.ts';
import type { LoginExchange } from '../connection/logins.ts';
import { SERVER_PROPERTIES, type Peer, type Protocol } from '../connection/peer.ts';
import { AmqpError, asAmqpError, malformed } from '../errors.ts';
import { CHANNEL_MAX, COST_BYTES, FRAME_BYTES_MAX, HEARTBEAT_MS } from '../limits.ts';
import { ItemBudget } from '../values/item-budget.ts';
import { mapOf, type Value } from '../values/value.ts';
import { Channel } from './channel.ts';
import {
  FrameType,
  closeArguments,
  readFrame,
  readMethod,
  writeFrame,
  writeMethod,
} from './frames.ts';
import type { Frame } from './frames.ts';
import type { ArgumentsOf, Method, MethodName } from './methods.ts';

export const HEADER_091 = Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 0, 0, 9, 1);
const FRAME_BYTES_MIN = 4096;
const CAPABILITIES = [
  'publisher_confirms',
  'exchange_exchange_bindings',
  'basic.nack',
  'consumer_cancel_notify',
  'authentication_failure_close',
  'per_consumer_qos',
  'direct_reply_to',
];

/** Until the connection is open, the phase is the method that the client has to send next. */
type Phase =
  | 'header'
  | 'connection.start-ok'
  | 'connection.secure-ok'
  | 'connection.tune-ok'
  | 'connection.open'
  | 'open'
  | 'closing';

export class Connection091 implements Protocol {
  readonly #peer: Peer;
  readonly #commands: Commands;
  readonly #channels = new Map<number, Channel>();
  #phase: Phase = 'header';
  #login: LoginExchange | undefined;
  #frameBytesMax = FRAME_BYTES_MAX;

  constructor(peer: Peer) {
    this.#peer = peer;
    this.#commands = new Commands(peer.socket, peer.services.work, (error) =>
      peer.fail(asAmqpError(error)),
    );
    peer.socket.onWritable = () => {
      // The line comes first, because small messages could congest the socket again.
      peer.outgoing.wake();
      this.#channels.forEach((it) => it.wake());
    };
  }

  read(input: Input): boolean {
    if (this.#phase === 'header') this.#start(input);
    const frame = readFrame(input);
    if (frame === undefined) return false;
    if (frame.type === FrameType.HEARTBEAT) return true;
    if (frame.channel !== 0) this.#channelFrame(frame);
    else if (frame.type !== FrameType.METHOD) throw malformed('channel 0 carries only methods');
    else {
      const items = ItemBudget.forInput(frame.payload);
      const method = readMethod(frame.payload, items);
      this.#commands.run(() => this.#handle(method), frame.payload.length + items.memoryBytes);
    }
    return true;
  }

  fail(error: AmqpError): void {
    this.#phase = 'closing';
    for (const channel of this.#channels.values()) channel.silence();
    this.#send('connection.close', closeArguments(error));
  }

  async release(): Promise<void> {
    await Promise.all([...this.#channels.values()].map((it) => it.release()));
    this.#channels.clear();
  }

  #start(input: Input): void {
    input.take(HEADER_091.length);
    this.#phase = 'connection.start-ok';
    this.#send('connection.start', {
      minor: 9,
      properties: new Map<string, Value>([
        ...Object.entries(SERVER_PROPERTIES),
        ['capabilities', mapOf(CAPABILITIES.map((name) => [name, true]))],
      ]),
      mechanisms: utf8Encode(this.#peer.logins.mechanisms.join(' ')),
      locales: utf8Encode('en_US'),
    });
  }

  #channelFrame(frame: Frame): void {
    const number = frame.channel;
    if (this.#phase === 'closing') return;
    const channel = this.#channels.get(number);
    if (channel !== undefined) return channel.receive(frame);
    const method = frame.type === FrameType.METHOD ? readMethod(frame.payload) : undefined;
    // If both sides close a channel at the same time, the client's confirmation arrives after the end of the channel.
    if (method?.name === 'channel.close-ok') return;
    if (this.#phase !== 'open' || method?.name !== 'channel.open' || number > CHANNEL_MAX)
      throw new AmqpError('not-allowed', `channel ${number} is not open`);
    this.#peer.state.take(COST_BYTES.channel);
    const onEnded = (): void => {
      if (this.#channels.delete(number)) this.#peer.state.give(COST_BYTES.channel);
    };
    this.#channels.set(number, new Channel(this.#peer, number, this.#frameBytesMax, onEnded));
    writeMethod(this.#peer.socket.output, number, 'channel.open-ok');
  }

  async #handle(method: Method): Promise<void> {
    const { socket } = this.#peer;
    if (method.name === 'connection.close') return this.#close();
    if (this.#phase === 'closing')
      return method.name === 'connection.close-ok' ? socket.end() : undefined;
    if (method.name === 'connection.update-secret' && this.#phase === 'open')
      return this.#updateSecret(method.secret);
    if (method.name !== this.#phase)
      throw new AmqpError('not-allowed', `${method.name} is not allowed on channel 0 now`);
    if (method.name === 'connection.tune-ok') return this.#tune(method);
    if (method.name === 'connection.open') return this.#open(method.virtualHost);
    if (method.name === 'connection.start-ok') {
      this.#login = this.#peer.beginLogin(method.mechanism);
      this.#peer.changesPrefetch = method.properties.get('product') === 'py-amqp';
    }
    return this.#logIn(method.response);
  }

  async #logIn(token: Uint8Array): Promise<void> {
    const step = (await this.#login?.next(token)) ?? {
      kind: 'failed',
      reason: 'unknown mechanism',
    };
    if (this.#phase === 'closing') return;
    if (step.kind === 'failed') {
      this.#peer.logger.info(`authentication failed: ${step.reason}`);
      throw new AmqpError(
        'access-refused',
        'the login was refused: check the user and the password',
      );
    }
    if (step.kind === 'challenge') {
      this.#phase = 'connection.secure-ok';
      return this.#send('connection.secure', { challenge: step.token });
    }
    this.#peer.loggedIn(step.user, step);
    this.#phase = 'connection.tune-ok';
    const heartbeat = HEARTBEAT_MS / 1000;
    this.#send('connection.tune', {
      channelMax: CHANNEL_MAX,
      frameMax: FRAME_BYTES_MAX,
      heartbeat,
    });
  }

  async #updateSecret(secret: Uint8Array): Promise<void> {
    await this.#peer.renewLogin(secret);
    if (this.#phase === 'open') this.#send('connection.update-secret-ok');
  }

  #tune({ frameMax, heartbeat }: ArgumentsOf<'connection.tune-ok'>): void {
    const { socket } = this.#peer;
    this.#frameBytesMax = frameMax || FRAME_BYTES_MAX;
    if (this.#frameBytesMax < FRAME_BYTES_MIN || this.#frameBytesMax > FRAME_BYTES_MAX)
      throw new AmqpError(
        'not-allowed',
        `frame_max must be from ${FRAME_BYTES_MIN} to ${FRAME_BYTES_MAX}`,
      );
    this.#phase = 'connection.open';
    socket.watchHeartbeats({
      sendEveryMs: heartbeat * 500,
      silenceMsMax: heartbeat * 2000,
      send: () => writeFrame(socket.output, FrameType.HEARTBEAT, 0, () => {}),
      onSilence: () => {
        this.#peer.logger.warn(`connection closed: no heartbeat for ${2 * heartbeat} seconds`);
        socket.end();
      },
    });
  }

  async #open(virtualHost: string): Promise<void> {
    await this.#peer.enter(virtualHost);
    if (this.#phase === 'closing') return;
    this.#phase = 'open';
    this.#peer.opened();
    this.#send('connection.open-ok');
  }

  /** The confirmation tells the client that its messages are stored, and that its exclusive queues are gone. */
  async #close(): Promise<void> {
    const peer = this.#peer;
    this.#phase = 'closing';
    await this.release();
    await peer.allStored();
    await peer.services.upkeep.connectionEnded(peer.owner.connection);
    this.#send('connection.close-ok');
    peer.awaitEnd();
  }

  #send<N extends MethodName>(name: N, values?: Partial<ArgumentsOf<N>>): void {
    writeMethod(this.#peer.socket.output, 0, name, values);
  }
}
