import { ManualClock } from '@odradek/ports/testing';
import { expect, it, vi } from 'vitest';
import { Reviewer } from './reviewer.ts';

it('an idle page asks only once, so that a Durable Object can sleep', async () => {
  const clock = new ManualClock();
  const request = vi.fn<(_: object, answer: (...frame: unknown[]) => void) => object>(
    async (_, answer) => answer({ type: 'reviewed', gone: [] }, new Uint8Array()),
  );
  const server = { welcome: { reviews: true }, request };
  const outbox = { lanes: new Map([['lane', { oldest: [1, 0, 0] }]]), review() {} };
  new Reviewer({ clock, server, outbox } as never, () => true).start();
  for (let hour = 0; hour < 48; hour++) {
    clock.advance(3_600_000);
    await Promise.resolve();
  }
  expect(request).toHaveBeenCalledOnce();
});
