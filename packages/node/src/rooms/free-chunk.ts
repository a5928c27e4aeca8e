import { MessageChannel, type MessagePort } from 'node:worker_threads';

const FREED_BYTES_MIN = 16 * 1024;

let closedPort: MessagePort | undefined;

/**
 * Frees a chunk that nobody needs any more, if it has a buffer of its own. V8 lets about 32 MB of dead buffers gather before it
 * collects them, but one that is transferred to a closed port is freed at once.
 */
export function freeChunk({ buffer, length }: Uint8Array): void {
  if (length < FREED_BYTES_MIN || length !== buffer.byteLength) return;
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  try {
    closedPort.postMessage(undefined, [buffer as ArrayBuffer]);
  } catch {
    // Some buffers cannot be transferred. They are left to the garbage collector.
  }
}
