import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { startFileSite } from './file-site.ts';
import { noise } from './samples.ts';

it("lets an upload outlast the time limit for requests on the broker's port", async () => {
  const site = await startFileSite();
  onTestFinished(() => site.broker.stop());
  const bytes = noise(18);
  async function* slowly(): AsyncIterable<Uint8Array> {
    for (const byte of bytes) yield await pause(1000, Buffer.of(byte));
  }
  expect((await site.patch(await site.refer(bytes), slowly())).status).toBe(204);
});
