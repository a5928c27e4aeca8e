/**
 * Tests that a connection delivers bytes in the order in which they were sent. The connection must deliver nothing
 * until the receiver calls `start`. It must also deliver nothing while the receiver has paused it.
 */
import { expect, it } from 'vitest';
import { patternBytes, Recorder, sameBytes } from './recorder.ts';
import type { ConnectionSubject } from './subject.ts';

export function testDelivery(subject: ConnectionSubject): void {
  it('delivers bytes in order, whatever the chunks', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    new Recorder(sender);
    const expected = patternBytes(5_000);
    let at = 0;
    for (const size of [1, 1, 2, 0, 3, 61, 500, 7, 1, 2_000]) {
      sender.send([expected.subarray(at, at + size)]);
      at += size;
    }
    while (at < expected.length) {
      const cut = Math.min(at + 300, expected.length);
      sender.send([
        expected.subarray(at, at + 1),
        new Uint8Array(0),
        expected.subarray(at + 1, cut),
      ]);
      at = cut;
    }
    await received.bytesAtLeast(expected.length);
    expect(sameBytes(received.joined(), expected)).toBe(true);
  });

  it('delivers nothing before start, and everything after start', async () => {
    const { sender, receiver } = await subject.connect();
    const bytes = patternBytes(20_000);
    new Recorder(sender);
    sender.send([bytes]);
    await subject.waitForDelivery();
    const received = new Recorder(receiver);
    expect(received.sizeBytes).toBe(0);
    await received.bytesAtLeast(bytes.length);
    expect(sameBytes(received.joined(), bytes)).toBe(true);
  });

  it('delivers nothing while paused', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    new Recorder(sender);
    sender.send([patternBytes(10)]);
    await received.bytesAtLeast(10);
    receiver.pause();
    for (let i = 0; i < 5; i++) sender.send([patternBytes(1_000)]);
    await subject.waitForDelivery();
    expect(received.sizeBytes).toBe(10);
    receiver.resume();
    await received.bytesAtLeast(5_010);
    expect(received.sizeBytes).toBe(5_010);
  });

  it('delivers no further chunk after the handler has called pause', async () => {
    const { sender, receiver } = await subject.connect();
    new Recorder(sender);
    const received = new Recorder(receiver, () => receiver.pause());
    const expected = patternBytes(3_000);
    for (let at = 0; at < expected.length; at += 100)
      sender.send([expected.subarray(at, at + 100)]);
    let resumes = 0;
    while (received.sizeBytes < expected.length) {
      const before = received.chunkCount;
      receiver.resume();
      await received.called(() => received.chunkCount > before);
      expect(received.chunkCount).toBe(before + 1);
      resumes++;
    }
    expect(resumes).toBe(received.chunkCount);
    expect(sameBytes(received.joined(), expected)).toBe(true);
  });
}
