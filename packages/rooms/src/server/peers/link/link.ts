/** One connection between two servers, which carries the channels that its caller opens. */
import { TransportError, type Clock, type Connection, type TimerHandle } from '@odradek/ports';
import { messageOf } from '@odradek/ports/errors';
import { FrameReader, frame as withLength } from '@odradek/protocol';
import { utf8Decode, utf8Encode } from '@odradek/protocol/utf8';
import type { RareWarnings } from '../../rare-warnings.ts';
import type { Service } from './api.ts';
import { Channel, type Carrier } from './channel.ts';
import {
  BODY_BYTES_MAX,
  HEAD_BYTES,
  Kind,
  NO_BODY,
  decodeFrame,
  encodeFrames,
  sizeOf,
  type Frame,
} from './frames.ts';
import { HANDSHAKE_BYTES, type Handshake } from './handshake.ts';
import { LinkMemory } from './link-memory.ts';

const TICK_MS = 1000;
/** Ticks are counted instead of time, so a server that was frozen itself first reads what has arrived. */
const SILENT_TICKS_MAX = 5;
const CHANNELS_MAX = 250_000;
const CHANNEL_ID_MAX = 2 ** 32 - 1;
/** Channels keep their messages while so much waits to be written. */
const WRITE_BYTES = 1024 * 1024;
/** Only the frames that need no credit can pile up to this. */
const UNSENT_BYTES_MAX = 64 * 1024 * 1024;

export interface LinkCounts {
  sentBytes: number;
  receivedBytes: number;
  failures: number;
}

export interface LinkContext {
  readonly clock: Clock;
  readonly warnings: RareWarnings;
  readonly counts: LinkCounts;
  readonly linkBytesMax: number;
  readonly services: ReadonlyMap<string, Service>;
  readonly afterTurn: (work: () => void) => void;
  readonly onEnd: (link: Link) => void;
}

export class Link implements Carrier {
  readonly remoteAddress: string;
  readonly handshake: Handshake;
  readonly memory: LinkMemory;
  /** Why it has ended. */
  cause: Error | undefined;
  readonly #context: LinkContext;
  readonly #channels = new Map<number, Channel>();
  /** Those that wait for room, the longest first. */
  readonly #waiting = new Set<Channel>();
  readonly #reader = new FrameReader({
    frameBytesMax: HANDSHAKE_BYTES,
    onFrame: (bytes) => this.#take(bytes),
  });
  #connection: Connection | undefined;
  #unsent: Frame[] = [];
  #unsentBytes = 0;
  #isBlocked = false;
  #lastId = 0;
  #silentTicks = 0;
  #timer: TimerHandle;

  constructor(context: LinkContext, remoteAddress: string, handshake: Handshake) {
    this.#context = context;
    this.remoteAddress = remoteAddress;
    this.handshake = handshake;
    this.memory = new LinkMemory(context.linkBytesMax, this.#channels, (it) => this.report(it));
    this.#timer = context.clock.setTimeout(this.#tick, TICK_MS);
  }

  get hasEnded(): boolean {
    return this.cause !== undefined;
  }

  get channelCount(): number {
    return this.#channels.size;
  }

  attach(connection: Connection): void {
    if (this.hasEnded) return connection.destroy();
    this.#connection = connection;
    connection.send(withLength([Uint8Array.from(this.handshake.nonce)]));
    connection.start({
      onBytes: (chunk) => {
        try {
          this.#reader.push(chunk, false);
        } catch (error) {
          this.fail(messageOf(error));
        }
        if (!this.handshake.isDone) return;
        this.#silentTicks = 0;
        this.#context.counts.receivedBytes += chunk.length;
      },
      onDrain: () => {
        this.#isBlocked = false;
        this.#flush();
      },
      onClose: (cause) => {
        const { isDone, role } = this.handshake;
        if (!isDone && role === 'caller') this.fail('the other end has not accepted this server');
        else if (isDone && cause !== undefined && this.channelCount > 0) this.fail(cause.message);
        else this.#end('the other end has closed it');
      },
    });
  }

  open(service: string, header: unknown): Connection {
    if (this.#lastId === CHANNEL_ID_MAX) this.close('its channel numbers are used up');
    const body = utf8Encode(JSON.stringify([service, header]));
    const channel = new Channel(this, ++this.#lastId);
    if (this.hasEnded) channel.end(this.cause);
    else if (body.length > BODY_BYTES_MAX) channel.blame(new Error('the header is too large'));
    else if (this.#admit(channel)) this.write({ kind: Kind.open, channel: channel.id, body });
    return channel;
  }

  hasRoomFor(channel: Channel): boolean {
    if (this.#unsentBytes < WRITE_BYTES) return true;
    this.#waiting.add(channel);
    return false;
  }

  write(frame: Frame): void {
    if (this.hasEnded) return;
    this.#unsentBytes += sizeOf(frame);
    if (this.#unsent.push(frame) === 1) this.#context.afterTurn(this.#flush);
    if (this.#unsentBytes > UNSENT_BYTES_MAX) this.fail('the other end does not read');
  }

  forget(channel: Channel): void {
    this.#channels.delete(channel.id);
    this.#waiting.delete(channel);
    this.memory.onEnded(channel);
  }

  report(error: unknown): void {
    const fields = { peer: this.remoteAddress, error };
    this.#context.warnings.warn('a channel between room servers has failed', fields);
  }

  close(reason: string): void {
    this.#flush();
    this.#end(reason);
    if (this.#connection?.bufferedBytes === 0) this.#connection.close();
    else this.#connection?.destroy();
  }

  fail(reason: string): void {
    if (this.hasEnded) return;
    const { counts, warnings } = this.#context;
    counts.failures++;
    const fields = { peer: this.remoteAddress, reason };
    warnings.warn('a link between room servers has failed', fields, this.handshake.role);
    this.#end(reason);
    this.#connection?.destroy();
  }

  #end(reason: string): void {
    if (this.hasEnded) return;
    this.cause = new TransportError(`the link with ${this.remoteAddress} has ended: ${reason}`);
    this.#context.clock.clearTimeout(this.#timer);
    this.#unsent = [];
    for (const channel of this.#channels.values()) channel.end(this.cause);
    this.#context.onEnd(this);
  }

  readonly #tick = (): void => {
    if (++this.#silentTicks >= SILENT_TICKS_MAX) return this.fail('the other end is silent');
    this.#timer = this.#context.clock.setTimeout(this.#tick, TICK_MS);
    this.write({ kind: Kind.ping, channel: 0, body: NO_BODY });
  };

  readonly #flush = (): void => {
    if (!this.handshake.isDone || this.#isBlocked || this.#unsent.length === 0) return;
    const bytes = encodeFrames(this.#unsent);
    [this.#unsent, this.#unsentBytes] = [[], 0];
    this.#context.counts.sentBytes += bytes.length;
    this.#isBlocked = !this.#connection!.send([bytes]);
    for (const channel of this.#waiting) {
      if (this.#unsentBytes >= WRITE_BYTES) break;
      this.#waiting.delete(channel);
      channel.sendQueued();
    }
  };

  #take(bytes: Uint8Array): void {
    if (this.hasEnded) return;
    if (!this.handshake.isDone) return this.#shakeHands(bytes);
    const frame = decodeFrame(bytes);
    if (frame.kind === Kind.open) this.#serve(frame);
    // This end may have closed the channel while the frame was on its way.
    else if (frame.kind !== Kind.ping) this.#channels.get(frame.channel)?.receive(frame);
  }

  #shakeHands(bytes: Uint8Array): void {
    const answer = this.handshake.take(bytes);
    if (answer !== undefined) this.#connection!.send(withLength([answer]));
    if (!this.handshake.isDone) return;
    this.#reader.frameBytesMax = HEAD_BYTES + BODY_BYTES_MAX;
    this.#flush();
  }

  #serve({ channel: id, body }: Frame): void {
    if (this.handshake.role === 'caller' || id <= this.#lastId)
      throw new Error('a channel was opened out of turn');
    const channel = new Channel(this, (this.#lastId = id));
    if (!this.#admit(channel)) return;
    try {
      const [name, header] = JSON.parse(utf8Decode(body)) as [string, unknown];
      const service = this.#context.services.get(name);
      if (service === undefined) throw new Error(`the server has no service ${name}`);
      service(channel, header);
    } catch (error) {
      channel.blame(error);
    }
  }

  #admit(channel: Channel): boolean {
    const hasRoom = this.channelCount < CHANNELS_MAX;
    if (hasRoom) this.#channels.set(channel.id, channel);
    else channel.blame(new Error(`a link has at most ${CHANNELS_MAX} channels`));
    return hasRoom;
  }
}
