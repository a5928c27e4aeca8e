/**
 * Tests backpressure on a connection: when the receiver stops reading, the sender must be told to wait. Also tests that
 * destroying the connection drops the bytes that are still queued for sending.
 */
import { expect, it } from 'vitest';
import { nextTurn, patternBytes, Recorder } from './recorder.ts';
import type { ConnectionSubject } from './subject.ts';

/** More than the buffers of the kernel and of the adapter can hold together. */
const BUFFERED_BYTES_MAX = 64 * 1024 * 1024;

/** Only for receivers whose pause slows the sender down. */
export function testBackpressure(subject: ConnectionSubject): void {
  it('stops the sender while the receiver does not read, and calls onDrain when the sender may continue', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    receiver.pause();
    const sent = new Recorder(sender);
    const chunk = patternBytes(64 * 1024);
    let sentBytes = 0;
    let mayContinue = true;
    while (mayContinue) {
      mayContinue = sender.send([chunk]);
      sentBytes += chunk.length;
      // A transport sends nothing before the turn ends. A sender that is never asked to stop fails the test.
      await nextTurn();
      expect(sentBytes).toBeLessThan(BUFFERED_BYTES_MAX);
    }
    expect(sender.bufferedBytes).toBeGreaterThan(0);
    const drainsBefore = sent.drainCount;
    receiver.resume();
    await sent.called(() => sent.drainCount > drainsBefore);
    expect(sent.drainCount).toBe(drainsBefore + 1);
    await received.bytesAtLeast(sentBytes);
    while (sender.bufferedBytes !== 0) await nextTurn();
  });
}

/** Only for receivers whose pause slows the sender down, and for senders that can drop queued bytes. */
export function testDropping(subject: ConnectionSubject): void {
  it('drops queued bytes when it is destroyed', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    receiver.pause();
    const sent = new Recorder(sender);
    const chunk = patternBytes(64 * 1024);
    let sentBytes = 0;
    while (sender.send([chunk]) && sentBytes < BUFFERED_BYTES_MAX) {
      sentBytes += chunk.length;
      await nextTurn();
    }
    sender.destroy();
    await sent.closed;
    receiver.resume();
    await received.closed;
    expect(received.sizeBytes).toBeLessThan(sentBytes + chunk.length);
  });
}
