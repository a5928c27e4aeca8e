/** A TCP connection for tests. It can send any bytes, including invalid ones. */
import { connect, type Socket } from 'node:net';
import type { Endpoint } from '@odradek/ports';

export interface RawSocket {
  readonly socket: Socket;
  /** All bytes received so far. Empty if `onBytes` was given. */
  readonly received: Buffer;
  send(bytes: Uint8Array | string): void;
  /** Resolves when the connection has closed for any reason. */
  readonly closed: Promise<void>;
  readonly isClosed: boolean;
  destroy(): void;
}

/** `onBytes` receives the bytes instead of `received`. */
export const rawSocket = (
  endpoint: Endpoint,
  onBytes?: (chunk: Buffer) => void,
): Promise<RawSocket> =>
  new Promise((resolve, reject) => {
    const socket = connect(endpoint);
    const chunks: Buffer[] = [];
    let isClosed = false;
    const closed = new Promise<void>((gone) => {
      socket.on('close', () => {
        isClosed = true;
        gone();
      });
    });
    socket.on('data', onBytes ?? ((chunk: Buffer) => chunks.push(chunk)));
    socket.on('error', reject);
    socket.on('connect', () => {
      // A reset is followed by 'close', which is handled above.
      socket.off('error', reject);
      socket.on('error', () => {});
      resolve({
        socket,
        closed,
        get received() {
          return Buffer.concat(chunks);
        },
        get isClosed() {
          return isClosed;
        },
        send: (bytes) => void socket.write(bytes),
        destroy: () => socket.destroy(),
      });
    });
  });
