import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { LongPolls } from './long-polls.ts';
import type { PendingRequest, ResponseQueue } from './response-queue.ts';

const MIB = 1024 * 1024;
const noResponses = { last: undefined } as ResponseQueue;

it('does not keep the responses of finished requests until a full garbage collection', () => {
  setFlagsFromString('--expose-gc');
  const gc = runInNewContext('gc') as (options?: { type: 'minor' }) => void;
  const polls = new LongPolls(noResponses);
  // The second collection waits until the buffers that the first one has found are freed.
  gc();
  gc();
  const before = process.memoryUsage().arrayBuffers;
  for (let n = 0; n < 16; n++) {
    const request = { correlationId: n, response: [new Uint8Array(MIB)] };
    expect(polls.senderOf(request as unknown as PendingRequest).isInterrupted).toBe(true);
  }
  for (let n = 0; n < 3; n++) gc({ type: 'minor' });
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8 * MIB);
});

it('calls a listener after the registration, if the connection has already ended', async () => {
  const polls = new LongPolls(noResponses);
  polls.end();
  let calls = 0;
  polls.onEnd(() => calls++);
  expect(calls).toBe(0);
  await expect.poll(() => calls).toBe(1);
});
