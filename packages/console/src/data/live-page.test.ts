import { expect, it } from 'vitest';
import { LivePage, SCAN_ROWS_MAX } from './live-page.ts';

const QUERY = { room: 'a', table: 't' };
const STEP = 5000;

/** A table in which no row matches. */
function scanOf(rows: number) {
  const server = { requests: 0, revision: '1', onRequest: (): void => {} };
  const live = new LivePage({ addController() {}, requestUpdate() {} }, async ({ after }) => {
    server.requests++;
    server.onRequest();
    const end = Number(after ?? 0) + STEP;
    return {
      records: [],
      next: end < rows ? `${end}` : undefined,
      scanned: STEP,
      revision: server.revision,
    };
  });
  return { live, server };
}

it('pauses a long scan, continues it on request, and does not repeat it after a write', async () => {
  const { live, server } = scanOf(1_000_000);
  await live.show(QUERY);
  expect([live.state.is, live.page?.scanned]).toEqual(['paused', SCAN_ROWS_MAX]);
  await live.scanFurther();
  await live.recheck();
  await live.notice('2');
  expect([live.state.is, live.page?.next, server.requests]).toEqual(['outdated', '200000', 40]);
});

it('stops a scan where it is', async () => {
  const { live, server } = scanOf(1_000_000);
  server.onRequest = () => void (server.requests === 3 && live.stop());
  await live.show(QUERY);
  expect([live.state.is, live.page?.scanned, server.requests]).toEqual(['paused', 2 * STEP, 3]);
});

it('reads a cheap page again only after a write or a recheck, also if that fails once', async () => {
  const { live, server } = scanOf(STEP);
  await live.show(QUERY);
  await live.notice('1');
  expect(server.requests).toBe(1);
  server.revision = '2';
  server.onRequest = () => {
    if (server.requests === 2) throw new Error('lost');
  };
  await live.notice('2');
  expect(live.state.is).toBe('failed');
  await live.notice('2');
  expect([live.state.is, live.page?.revision]).toEqual(['live', '2']);
  await live.recheck();
  expect(server.requests).toBe(4);
});
