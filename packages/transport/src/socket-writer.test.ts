/**
 * Tests the timing of `SocketWriter`, which batches writes to a socket: when it sends a batch, and when it calls
 * `onDrain` to signal that the caller may write again.
 */
import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { SocketWriter, type FlushTime } from './socket-writer.ts';

/** Writes twice, then awaits a hundred promises. Returns what the socket has written by then. */
async function sentDuringWork(flushTime: FlushTime): Promise<string[]> {
  const writes: string[] = [];
  const socket = new Duplex({
    writev(chunks, done) {
      writes.push(chunks.map(({ chunk }) => String(chunk)).join(''));
      done();
    },
  });
  const writer = new SocketWriter(socket, { onDrain: () => {} }, { flushTime });
  writer.write([Buffer.from('a')]);
  writer.write([Buffer.from('b')]);
  for (let step = 0; step < 100; step++) await undefined;
  return [...writes];
}

it('calls `onDrain` even if more than half of the high-water mark was written after the mark was reached', async () => {
  const pendingWrites: (() => void)[] = [];
  const socket = new Duplex({ writev: (_, done) => void pendingWrites.push(done) });
  let drains = 0;
  const writer = new SocketWriter(
    socket,
    { onDrain: () => (drains += 1) },
    { highWaterBytes: 100 },
  );
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const write = async (bytes: number): Promise<boolean> => {
    const mayContinue = writer.write([new Uint8Array(bytes)]);
    await turn();
    return mayContinue;
  };
  const finishWrite = async (): Promise<void> => {
    pendingWrites.shift()!();
    await turn();
  };
  expect([await write(60), await write(40)]).toEqual([true, false]);
  await finishWrite();
  // The caller finishes a response that it had already begun.
  await write(55);
  await finishWrite();
  expect([writer.bufferedBytes, drains]).toEqual([55, 0]);
  await finishWrite();
  expect([writer.bufferedBytes, drains]).toEqual([0, 1]);
});

it('sends the requests of a client before the client continues its work, in one write', async () => {
  expect(await sentDuringWork('microtask')).toEqual(['ab']);
});

it('sends the responses of a server when the turn of the event loop ends', async () => {
  expect(await sentDuringWork('nextTick')).toEqual([]);
});
