/** Divides outgoing bytes into WebSocket messages, and creates the WebSocket frame headers for these messages. */

/**
 * The largest WebSocket message that `send` creates. One call of `send` is one message up to this size, and several
 * beyond it, so that neither end needs larger buffers. Message boundaries have no meaning for the receiver. But if a
 * Kafka frame arrives in one message, the receiver does not have to join its parts. So a message has room for the usual
 * largest response: 1 MiB of records (`max.partition.fetch.bytes`, `replica.fetch.max.bytes`) and the fields around
 * them.
 */
export const messageBytesMax = 1024 * 1024 + 64 * 1024;

/**
 * The largest message for a client that may have a slow link. A WebSocket delivers only whole messages, so a client
 * cannot tell a large message that is arriving from a dead connection. At 5 kB/s this size takes less than 7 seconds.
 */
export const slowLinkMessageBytes = 32 * 1024;

/** Groups the chunks into messages of at most `bytesMax`. The messages have views of the chunks, not copies. */
export function cutIntoMessages(
  chunks: readonly Uint8Array[],
  bytesMax: number = messageBytesMax,
): (readonly Uint8Array[])[] {
  const size = sizeOf(chunks);
  if (size <= bytesMax) return size === 0 ? [] : [chunks];
  const messages: Uint8Array[][] = [];
  let message: Uint8Array[] = [];
  let room = bytesMax;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const piece =
        chunk.length - at <= room
          ? at === 0
            ? chunk
            : chunk.subarray(at)
          : chunk.subarray(at, at + room);
      message.push(piece);
      at += piece.length;
      room -= piece.length;
      if (room === 0) {
        messages.push(message);
        message = [];
        room = bytesMax;
      }
    }
  }
  if (message.length > 0) messages.push(message);
  return messages;
}

export function sizeOf(chunks: readonly Uint8Array[]): number {
  let size = 0;
  for (const chunk of chunks) size += chunk.length;
  return size;
}

/** The header of a single binary frame from a server to a client, which is not masked (RFC 6455, section 5.2). */
export function binaryFrameHeader(payloadBytes: number): Uint8Array {
  if (payloadBytes < 126) return Uint8Array.of(finalBinary, payloadBytes);
  if (payloadBytes < 65_536)
    return Uint8Array.of(finalBinary, 126, payloadBytes >>> 8, payloadBytes & 0xff);
  const header = new Uint8Array(10);
  header[0] = finalBinary;
  header[1] = 127;
  // The length is at most messageBytesMax, so the lower 32 of its 64 bits are enough.
  new DataView(header.buffer).setUint32(6, payloadBytes);
  return header;
}

/** The most that a header of four bytes can announce. */
export const shortFrameBytesMax = 65_535;

/** Writes the header of a short frame in front of its payload, which begins at `at`. Returns where the frame begins. */
export function writeHeaderBefore(memory: Uint8Array, at: number, payloadBytes: number): number {
  const start = at - (payloadBytes < 126 ? 2 : 4);
  memory[at - 1] = payloadBytes & 0xff;
  memory[start] = finalBinary;
  if (payloadBytes < 126) return start;
  memory[start + 1] = 126;
  memory[start + 2] = payloadBytes >>> 8;
  return start;
}

/** Adds the frame header to a message. */
export function framed(message: readonly Uint8Array[]): Uint8Array[] {
  const size = sizeOf(message);
  const header =
    size < SHARED_HEADERS_MAX
      ? (sharedHeaders[size] ??= binaryFrameHeader(size))
      : binaryFrameHeader(size);
  return message.length === 1 ? [header, message[0]!] : [header, ...message];
}

/** The headers of short messages, by size. Nobody changes them. */
const sharedHeaders: (Uint8Array | undefined)[] = [];
const SHARED_HEADERS_MAX = 1024;

/** The first byte of a frame: final fragment, binary data. */
const finalBinary = 0x82;
