/**
 * Lets a plain TCP socket emit what it has read without the bookkeeping of its stream. After each read, the stream would
 * schedule a tick that asks for more, although the socket goes on reading by itself. For a small message, that tick costs
 * more than the rest of the read.
 */
import { Socket } from 'node:net';

/** While the socket is paused or has bytes in its buffer, and at its end, the stream works as usual. */
function push(this: Socket, chunk: Uint8Array | null): boolean {
  if (chunk === null || this.readableFlowing !== true || this.readableLength > 0)
    return Socket.prototype.push.call(this, chunk);
  this.emit('data', chunk);
  return true;
}

/** Only for a socket that has a descriptor (small-writes.ts), because others may push while they are asked to read. */
export function readDirectly(socket: Socket): void {
  socket.push = push;
}
