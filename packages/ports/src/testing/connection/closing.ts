/** Tests what happens at both ends of a connection when one end closes or destroys the connection. */
import { expect, it } from 'vitest';
import { nextTurn, patternBytes, Recorder, sameBytes } from './recorder.ts';
import type { ConnectionSubject } from './subject.ts';

export function testClosing(subject: ConnectionSubject): void {
  it('sends everything that is queued before it closes', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    const sent = new Recorder(sender);
    const bytes = patternBytes(3 * 1024 * 1024);
    sender.send([bytes]);
    sender.close();
    sender.close();
    await Promise.all([received.closed, sent.closed]);
    expect(sameBytes(received.joined(), bytes)).toBe(true);
    expect([received.closeCount, sent.closeCount]).toEqual([1, 1]);
    expect([received.cause, sent.cause]).toEqual([undefined, undefined]);
  });

  it('drops bytes that are sent after close, and returns false', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    const sent = new Recorder(sender);
    sender.send([patternBytes(10)]);
    sender.close();
    expect(sender.send([patternBytes(10)])).toBe(false);
    await Promise.all([received.closed, sent.closed]);
    expect(sender.send([patternBytes(10)])).toBe(false);
    expect(received.sizeBytes).toBe(10);
  });

  it('delivers nothing to an end that has closed', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    const sent = new Recorder(sender);
    receiver.close();
    sender.send([patternBytes(100_000)]);
    await Promise.all([received.closed, sent.closed]);
    expect(received.sizeBytes).toBe(0);
  });

  it('closes a paused receiver that has undelivered bytes', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    const sent = new Recorder(sender);
    receiver.pause();
    sender.send([patternBytes(500_000)]);
    await subject.waitForDelivery();
    receiver.close();
    await Promise.all([received.closed, sent.closed]);
    expect([received.closeCount, sent.closeCount, received.sizeBytes]).toEqual([1, 1, 0]);
  });

  it('calls onClose once at both ends when one end is destroyed', async () => {
    const { sender, receiver } = await subject.connect();
    const received = new Recorder(receiver);
    const sent = new Recorder(sender);
    sender.send([patternBytes(10)]);
    await received.bytesAtLeast(10);
    sender.destroy();
    sender.destroy();
    sender.close();
    await Promise.all([received.closed, sent.closed]);
    await nextTurn();
    expect([received.closeCount, sent.closeCount]).toEqual([1, 1]);
    expect(sent.cause).toBeUndefined();
  });

  it('calls onClose at an end that is started after the other end has closed', async () => {
    const { sender, receiver } = await subject.connect();
    const sent = new Recorder(sender);
    sender.destroy();
    await sent.closed;
    await subject.waitForDelivery();
    const received = new Recorder(receiver);
    await received.closed;
    expect(received.closeCount).toBe(1);
    receiver.close();
    receiver.destroy();
  });

  it('can be closed before it is started', async () => {
    const { sender, receiver } = await subject.connect();
    const sent = new Recorder(sender);
    receiver.close();
    await sent.closed;
    expect(sent.closeCount).toBe(1);
  });
}
