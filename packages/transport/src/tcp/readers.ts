/**
 * Reads the bytes that arrive at a socket. There are two ways to read a plain TCP socket (see `ReaderName`), and one
 * way to read a TLS socket (`readTogether`).
 */
import { Socket, type OnReadOpts, type SocketConstructorOpts } from 'node:net';
import { setImmediate } from 'node:timers';
import type { Inbox } from '../inbox.ts';

/**
 * Two ways to read a socket without TLS.
 *
 * - 'data': Node allocates a new buffer for each read. The chunks belong to the receiver.
 * - 'onread': all sockets of a listener read into one shared buffer. A chunk is valid only during the call. One buffer
 *   is enough, because nothing else runs between a read and its callback.
 *
 * Measured with a receiver that computes a CRC and copies the bytes, 'onread' has 1.5 times the throughput of 'data'
 * with frames of 16 KiB, and 1.2 times with 1 MiB. It needs 40% less CPU time and a quarter less memory. With frames of
 * 200 bytes both are equal.
 */
export type ReaderName = 'onread' | 'data';

/** The largest single read with 'onread'. With 'data' Node reads at most 64 KiB at once. */
export const readBufferBytes = 256 * 1024;

/**
 * Returns 'data' on Windows. There, a read gets its buffer before data has arrived, so several sockets would overwrite
 * a shared buffer.
 */
export function readerDefault(): ReaderName {
  return process.platform === 'win32' ? 'data' : 'onread';
}

export function onReadOptions(buffer: Uint8Array, inbox: Inbox): OnReadOpts {
  return {
    buffer,
    callback(bytesRead, chunk) {
      return inbox.push(chunk.subarray(0, bytesRead), false);
    },
  };
}

export function readByData(socket: Socket, inbox: Inbox): void {
  socket.on('data', (chunk: Uint8Array) => {
    if (!inbox.push(chunk, true)) socket.pause();
  });
  socket.pause();
}

/**
 * Reads a TLS socket. Node passes on each TLS record, of at most 16 KiB, in a callback of its own. Requests that arrive
 * together would then be written and flushed one by one. So the records are delivered together, after all those that
 * have arrived are decrypted. With produce requests of 16 KiB, this halves the CPU time of the broker.
 */
export function readTogether(socket: Socket, inbox: Inbox): void {
  let chunks: Uint8Array[] = [];
  const deliver = (): void => {
    const arrived = chunks;
    chunks = [];
    for (const chunk of arrived) if (!inbox.push(chunk, true)) socket.pause();
  };
  socket.on('data', (chunk: Uint8Array) => {
    if (chunks.push(chunk) === 1) setImmediate(deliver);
  });
  // After these events the connection drops all bytes. So the bytes that have arrived are delivered first.
  socket.on('end', deliver);
  socket.on('close', deliver);
  socket.pause();
}

/**
 * Moves the handle of an accepted socket to a new socket with `onread`, because net.Server does not support `onread`.
 * Node documents neither this handle nor that the constructor takes it. If they do not work as expected, the function
 * returns undefined and leaves the socket as it is. The caller then reads it with 'data'.
 */
export function moveToOnRead(
  accepted: Socket,
  buffer: Uint8Array,
  inbox: Inbox,
): Socket | undefined {
  const emptySocket: WithHandle = accepted;
  const handle = emptySocket._handle;
  if (typeof handle?.useUserBuffer !== 'function') return undefined;
  const options = { handle, pauseOnCreate: true, onread: onReadOptions(buffer, inbox) };
  const socket: WithHandle = new Socket(options as unknown as SocketConstructorOpts);
  if (socket._handle !== handle) return undefined;
  emptySocket._handle = null;
  emptySocket.destroy();
  return socket;
}

type WithHandle = Socket & { _handle?: { readonly useUserBuffer?: unknown } | null };
