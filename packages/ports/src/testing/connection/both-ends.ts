/**
 * Part of the test suite for implementations of `Connection`. The other tests in this folder run twice, once with each
 * end of a connection as the sender. The tests in this file do not depend on the direction, so they run only once. In
 * one of them, for example, both ends send at the same time.
 */
import { expect, it } from 'vitest';
import type { Connection } from '../../transport.ts';
import { seededRandom } from '../seeded-random.ts';
import { patternBytes, Recorder, sameBytes } from './recorder.ts';
import type { ConnectedPair } from './subject.ts';

export function testBothEnds(connect: () => Promise<ConnectedPair>): void {
  it('carries 16 MiB in both directions at once, unchanged', async () => {
    const { near, far } = await connect();
    const bytes = patternBytes(16 * 1024 * 1024);
    const nearReceived = new Recorder(near);
    const farReceived = new Recorder(far);
    await Promise.all([
      sendPaced(near, nearReceived, bytes, 1),
      sendPaced(far, farReceived, bytes, 2),
      nearReceived.bytesAtLeast(bytes.length),
      farReceived.bytesAtLeast(bytes.length),
    ]);
    expect(sameBytes(nearReceived.joined(), bytes)).toBe(true);
    expect(sameBytes(farReceived.joined(), bytes)).toBe(true);
  });

  it('can be closed by a handler that is being called', async () => {
    const { near, far } = await connect();
    const received = new Recorder(far, () => far.close());
    const sent = new Recorder(near);
    for (let i = 0; i < 20; i++) near.send([patternBytes(50)]);
    await Promise.all([received.closed, sent.closed]);
    expect(received.chunkCount).toBe(1);
  });

  it('can be started only once', async () => {
    const { near } = await connect();
    new Recorder(near);
    expect(() => new Recorder(near)).toThrow();
  });

  it('names the other end', async () => {
    const { near, far } = await connect();
    expect(near.remoteAddress).toMatch(/./);
    expect(far.remoteAddress).toMatch(/./);
  });
}

/** Sends `bytes` in random numbers of chunks of random sizes, and stops whenever `send` returns false. */
async function sendPaced(
  connection: Connection,
  recorder: Recorder,
  bytes: Uint8Array,
  seed: number,
): Promise<void> {
  const random = seededRandom(seed);
  let at = 0;
  while (at < bytes.length) {
    const chunks: Uint8Array[] = [];
    for (let count = 1 + (random.uint32() % 4); count > 0; count--) {
      const size = random.uint32() % 3 === 0 ? random.uint32() % 600_000 : random.uint32() % 2_000;
      const chunk = bytes.subarray(at, at + size);
      at += chunk.length;
      chunks.push(chunk);
    }
    const drains = recorder.drainCount;
    if (!connection.send(chunks)) await recorder.called(() => recorder.drainCount > drains);
  }
}
