/**
 * Tests that the browser client does not depend on globals that are missing in Cloudflare's runtime (workerd), such as
 * `isSecureContext`. Node lacks the same globals, so it stands in for workerd in this test.
 */
import { expect, it, vi } from 'vitest';
import { connect, createClientHost } from '../../packages/web/src/entries/index.ts';

it('connects without globals that only pages have', async () => {
  expect(globalThis).not.toHaveProperty('isSecureContext');
  const host = createClientHost({ secure: false });
  await expect(connect({ brokers: '127.0.0.1:1', host })).rejects.toMatchObject({
    name: 'NoBrokerReachable',
  });
  vi.unstubAllGlobals();
});
