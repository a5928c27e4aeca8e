/**
 * Hands small writes to the kernel without Node's streams, which create several objects for each write. A server that
 * sends one short message to each of many sockets spends much of its time on those.
 */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** Up to here, copying the chunks into one buffer is cheaper than passing each of them on. */
export const smallBytesMax = 8 * 1024;

/** Shared by all sockets: the kernel has copied the bytes when the call returns. */
let scratch: Buffer | undefined;

/** Sends chunks of at most `smallBytesMax` together. They follow whatever the socket has been given before. */
export function writeSmall(socket: Duplex, chunks: readonly Uint8Array[]): void {
  const bytes = (scratch ??= Buffer.allocUnsafeSlow(smallBytesMax));
  let size = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, size);
    size += chunk.length;
  }
  writeNow(socket, bytes, 0, size, socket.writableLength === 0 ? descriptorOf(socket) : -1);
}

/**
 * The memory is free afterwards: the socket gets a copy of what the kernel does not take at once. `descriptor` must be -1
 * if the socket is destroyed, or has bytes that these must follow.
 */
export function writeNow(
  socket: Duplex,
  bytes: Uint8Array,
  start: number,
  end: number,
  descriptor: number,
): void {
  try {
    if (descriptor >= 0) start += writeSync(descriptor, bytes, start, end - start);
  } catch {
    // The socket is full or broken. The stream finds that out, too, and waits or reports it.
  }
  if (start < end) socket.write(Buffer.from(bytes.subarray(start, end)));
}

const IS_NODE = process.versions['bun'] === undefined && process.versions['deno'] === undefined;

/**
 * -1 if there is none, as on Windows. Node does not document the handle. A TLS socket has a descriptor, too, but bytes
 * written to it would not be encrypted. So only the plain class counts.
 */
export function descriptorOf(
  socket: Duplex & { readonly _handle?: { fd?: unknown } | null },
): number {
  const isPlain = IS_NODE && Object.getPrototypeOf(socket) === Socket.prototype;
  const descriptor = isPlain ? socket._handle?.fd : -1;
  return typeof descriptor === 'number' ? descriptor : -1;
}
