/**
 * Tests that the client for browsers also works on Cloudflare's runtime (workerd). Some globals that every page has,
 * such as `isSecureContext`, do not exist in workerd. Node lacks these globals too, so the test runs in Node.
 */
import { expect, it, vi } from 'vitest';
import { WebSocket } from 'ws';
import { connect, createClientHost } from '../../packages/web/src/entries/index.ts';

it('connects without globals that only pages have', async () => {
  // Node 20 has no global `WebSocket`, but workerd has one.
  vi.stubGlobal('WebSocket', WebSocket);
  expect(globalThis).not.toHaveProperty('isSecureContext');
  const host = createClientHost({ secure: false });
  await expect(connect({ brokers: '127.0.0.1:1', host })).rejects.toMatchObject({
    name: 'NoBrokerReachable',
  });
  vi.unstubAllGlobals();
});
