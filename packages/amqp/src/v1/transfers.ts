/**
 * Sends messages to the client in one AMQP 1.0 session, and tracks each message until the client settles it (for
 * example, accepts or rejects it).
 */
import type { Peer } from '../connection/peer.ts';
import { asAmqpError } from '../errors.ts';
import { numberIn, uint } from '../values/value.ts';
import type { Transaction } from './destination.ts';
import { composite, compositeIn, required, writeFrame, type Composite, type Of } from './frames.ts';

/** Gets the outcome that the client has given to a message. Undefined if the client has settled it without one. */
export type OnSettled = (outcome: Composite | undefined, transaction?: Transaction) => void;

interface Unsent {
  readonly handle: number;
  readonly deliveryId: number;
  readonly isSettled: boolean;
  readonly sizeBytes: number;
  rest: Uint8Array;
  isStarted: boolean;
}

/** More than the header of a frame and the fields of a transfer need. */
const FRAME_OVERHEAD_BYTES = 64;
const OUTCOMES: ReadonlySet<string> = new Set(['accepted', 'rejected', 'released', 'modified']);

export class Transfers {
  /** The number of the next frame with a transfer. All numbers of a session wrap around at 2^32. */
  nextOutgoingId = 0;
  readonly #peer: Peer;
  readonly #channel: number;
  readonly #payloadBytesMax: number;
  readonly #unsettled = new Map<
    number,
    { readonly handle: number; readonly onSettled: OnSettled }
  >();
  readonly #askForWindow: () => void;
  #nextDeliveryId = 0;
  #window: number;
  #unsent: Unsent | undefined;

  constructor(
    peer: Peer,
    channel: number,
    frameBytesMax: number,
    window: number,
    askForWindow: () => void,
  ) {
    this.#askForWindow = askForWindow;
    this.#peer = peer;
    this.#channel = channel;
    this.#payloadBytesMax = frameBytesMax - FRAME_OVERHEAD_BYTES;
    this.#window = window;
  }

  get canSend(): boolean {
    return this.hasRoom && !this.#peer.socket.isCongested;
  }

  /** Whether the session could begin another message, if the socket takes it. */
  get hasRoom(): boolean {
    return this.#window > 0 && this.#unsent === undefined;
  }

  get isInMessage(): boolean {
    return this.#unsent !== undefined;
  }

  /** `hasRoom` must be true. Without `onSettled`, the message is sent as settled. */
  send(handle: number, bytes: Uint8Array, onSettled?: OnSettled): void {
    const deliveryId = this.#nextDeliveryId;
    this.#nextDeliveryId = (deliveryId + 1) >>> 0;
    const isSettled = onSettled === undefined;
    if (!isSettled) this.#unsettled.set(deliveryId, { handle, onSettled });
    this.#unsent = {
      handle,
      deliveryId,
      isSettled,
      sizeBytes: bytes.length,
      rest: bytes,
      isStarted: false,
    };
    this.#peer.incomplete.count(bytes.length);
    this.#sendFrames();
    if (this.#unsent !== undefined) this.checkMemory();
  }

  /** Call this when the client's window has stopped a message, and the message is counted as incomplete. */
  checkMemory(): void {
    // Not within this call, because the dispatcher must not change now.
    void Promise.resolve()
      .then(() => this.#peer.incomplete.take(0))
      .catch((error: unknown) => this.#peer.fail(asAmqpError(error)));
  }

  /** Takes the client's window from a flow frame. */
  flow({ nextIncomingId, incomingWindow }: Of<'flow'>): void {
    const inFlight = (this.nextOutgoingId - (numberIn(nextIncomingId) ?? 0)) >>> 0;
    this.#window = Math.max(0, required(incomingWindow, 'incoming-window') - inFlight);
    this.#sendFrames();
  }

  /** Returns true if the client waits until the server settles these messages. */
  dispose({ first, last, settled, state }: Of<'disposition'>, transaction?: Transaction): boolean {
    const outer = compositeIn(state);
    const found = outer?.type === 'transactional-state' ? compositeIn(outer.outcome) : outer;
    const outcome = found !== undefined && OUTCOMES.has(found.type) ? found : undefined;
    if (outcome === undefined && settled !== true) return false;
    const from = required(first, 'first');
    const count = (((numberIn(last) ?? from) - from) >>> 0) + 1;
    // The range may have billions of numbers.
    const ids =
      count <= this.#unsettled.size
        ? Array.from({ length: count }, (_, at) => (from + at) >>> 0)
        : [...this.#unsettled.keys()].filter((id) => (id - from) >>> 0 < count);
    for (const id of ids) {
      const entry = this.#unsettled.get(id);
      this.#unsettled.delete(id);
      entry?.onSettled(outcome, transaction);
    }
    return settled !== true;
  }

  /** Gives the unsettled messages of a link this outcome, and sends no more frames of it. Undefined means all links. */
  abandon(handle: number | undefined, outcome: Composite): void {
    if (handle === undefined || this.#unsent?.handle === handle) this.#dropUnsent();
    for (const [id, entry] of this.#unsettled) {
      if (handle !== undefined && entry.handle !== handle) continue;
      this.#unsettled.delete(id);
      entry.onSettled(outcome);
    }
  }

  #dropUnsent(): void {
    this.#peer.incomplete.give(this.#unsent?.sizeBytes ?? 0);
    this.#unsent = undefined;
  }

  /**
   * A large message is split into several frames, and the client limits how many frames the server may send (AMQP's
   * incoming window). Sending may therefore pause partway through a message.
   */
  #sendFrames(): void {
    for (
      let unsent = this.#unsent;
      unsent !== undefined && this.#window > 0;
      unsent = this.#unsent
    ) {
      const { handle, deliveryId, isSettled, rest, isStarted } = unsent;
      const more = rest.length > this.#payloadBytesMax;
      const transfer = composite('transfer', {
        handle: uint(handle),
        deliveryId: uint(deliveryId),
        deliveryTag: isStarted ? undefined : tagOf(deliveryId),
        messageFormat: uint(0),
        settled: isSettled,
        more,
      });
      writeFrame(
        this.#peer.socket.output,
        this.#channel,
        transfer,
        rest.subarray(0, this.#payloadBytesMax),
      );
      this.nextOutgoingId = (this.nextOutgoingId + 1) >>> 0;
      this.#window -= 1;
      unsent.rest = rest.subarray(this.#payloadBytesMax);
      unsent.isStarted = true;
      if (!more) this.#dropUnsent();
      // Some clients widen their window only after a complete message, unless a flow frame makes them check it.
      else if (this.#window === 0) this.#askForWindow();
    }
  }
}

const tagOf = (id: number): Uint8Array => Uint8Array.of(id >>> 24, id >>> 16, id >>> 8, id);
