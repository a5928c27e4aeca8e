/**
 * Reads and checks the frames that clients send, with the class `Receiver` of the package `ws`.
 *
 * A receiver has no state between two messages. So all connections of a server share one, and a connection keeps it only
 * if a read ends within a message. With a receiver for each connection, the arrays that it creates for every message
 * would live until that connection's next message, and so reach the old heap.
 */
import type { Writable } from 'node:stream';

export type ReceiverClass = new (options: object) => Writable;

export interface FrameHandler {
  /** The fragments belong to the handler. */
  onBinary(fragments: readonly Uint8Array[]): void;
  onText(): void;
  onPing(data: Uint8Array): void;
  onCloseFrame(code: number, reason: string): void;
  /** The client has broken the protocol or a limit. `code` is the close code for that. */
  onInvalid(code: number, error: Error): void;
}

/** A receiver, and the connection for which it reads. */
export interface Reading {
  readonly receiver: Writable;
  handler: FrameHandler | undefined;
  /** The bytes that the receiver was given, less those of the messages that it has delivered. */
  openBytes: number;
}

/**
 * A message may have at most so many frames, and a frame may arrive in at most so many pieces. Each of them needs much
 * more memory than its bytes.
 */
const fragmentsMax = 16 * 1024;
const piecesMax = 256 * 1024;

/** By the code of an error of `ws`. All others are errors of the protocol (RFC 6455, section 7.4.1). */
const closeCodes: Readonly<Record<string, number>> = {
  WS_ERR_TOO_MANY_BUFFERED_PARTS: 1008,
  WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH: 1009,
  WS_ERR_UNSUPPORTED_MESSAGE_LENGTH: 1009,
};
const protocolError = 1002;

/**
 * The fewest bytes in which a client can send this payload. If it has used more, for example with several fragments,
 * `openBytes` never returns to 0, and its connection just keeps the receiver.
 */
const leastBytesFor = (payloadBytes: number): number =>
  payloadBytes + (payloadBytes < 126 ? 6 : payloadBytes < 65_536 ? 8 : 14);

export class Receivers {
  readonly #Receiver: ReceiverClass;
  readonly #maxPayloadBytes: number;
  #shared: Reading | undefined;

  constructor(Receiver: ReceiverClass, maxPayloadBytes: number) {
    this.#Receiver = Receiver;
    this.#maxPayloadBytes = maxPayloadBytes;
  }

  /** Passes the frames in `chunk` to `handler`. The result is `unfinished` for the connection's next chunk. */
  read(
    chunk: Uint8Array,
    handler: FrameHandler,
    unfinished: Reading | undefined,
  ): Reading | undefined {
    const reading = unfinished ?? this.#shared ?? this.#create();
    if (reading === this.#shared) this.#shared = undefined;
    reading.handler = handler;
    reading.openBytes += chunk.length;
    reading.receiver.write(chunk);
    if (reading.openBytes !== 0) return reading;
    reading.handler = undefined;
    this.#shared ??= reading;
    return undefined;
  }

  #create(): Reading {
    const receiver = new this.#Receiver({
      isServer: true,
      // The frames of a message come as a list, and are not copied into one buffer.
      binaryType: 'fragments',
      skipUTF8Validation: true,
      maxPayload: this.#maxPayloadBytes,
      maxFragments: fragmentsMax,
      maxBufferedChunks: piecesMax,
    });
    const reading: Reading = { receiver, handler: undefined, openBytes: 0 };
    // After a text, a close frame or an error, their bytes stay open. So no other connection gets this receiver.
    receiver.on('message', (fragments: Uint8Array[], isBinary: boolean) => {
      if (!isBinary) return reading.handler!.onText();
      let payloadBytes = 0;
      for (const { length } of fragments) payloadBytes += length;
      reading.openBytes -= leastBytesFor(payloadBytes);
      reading.handler!.onBinary(fragments);
    });
    receiver.on('ping', (data: Uint8Array) => {
      reading.openBytes -= leastBytesFor(data.length);
      reading.handler!.onPing(data);
    });
    receiver.on('pong', (data: Uint8Array) => (reading.openBytes -= leastBytesFor(data.length)));
    receiver.on('conclude', (code: number, reason: Buffer) =>
      reading.handler!.onCloseFrame(code, reason.toString()),
    );
    receiver.on('error', (error: NodeJS.ErrnoException) =>
      reading.handler!.onInvalid(closeCodes[error.code ?? ''] ?? protocolError, error),
    );
    return reading;
  }
}
