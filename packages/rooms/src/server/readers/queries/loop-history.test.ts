import { expect, it } from 'vitest';
import { LoopHistory } from './loop-history.ts';

const historyOf = (services: object, writer = 'ann|1', room = 'firm', name = 'work'): LoopHistory =>
  LoopHistory.of({ services, output: { writer } } as never, room, name);

it('has one history for each server, page, room and table', () => {
  const server = {};
  const history = historyOf(server);
  expect(historyOf({})).not.toBe(history);
  expect(historyOf(server, 'bob|1')).not.toBe(history);
  expect(historyOf(server, 'ann|1', 'shop')).not.toBe(history);
  expect(historyOf(server, 'ann|1', 'firm', 'notes')).not.toBe(history);
  expect(historyOf(server)).toBe(history);
});

it('keeps the 1000 histories that were asked for last', () => {
  const server = {};
  const all = Array.from({ length: 1000 }, (_, at) => historyOf(server, `page ${at}`));
  expect(historyOf(server, 'page 0')).toBe(all[0]);
  historyOf(server, 'one more');
  expect(historyOf(server, 'page 0')).toBe(all[0]);
  expect(historyOf(server, 'page 2')).toBe(all[2]);
  expect(historyOf(server, 'page 1')).not.toBe(all[1]);
});

it('remembers the digests of the last 256 positions, until it is cleared', () => {
  const history = historyOf({});
  for (let offset = 0; offset <= 256; offset++) history.add(offset, offset + 1000);
  expect([0, 1, 256].map((offset) => history.digestAt(offset))).toEqual([undefined, 1001, 1256]);
  history.clear();
  expect(history.digestAt(256)).toBeUndefined();
});
