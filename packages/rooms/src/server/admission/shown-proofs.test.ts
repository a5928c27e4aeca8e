import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import type { Services } from '../services.ts';
import { proofOfShown } from './shown-proofs.ts';

const FIRST = '2027-01-04T10:00:00.123456+00:00';
const LATER = '2027-01-05T08:30:00.5+00:00';

/** Of a call that runs at `now`, and shows these rows. */
function proofOf(now: string, rows: Record<string, unknown>, sequence = 1): string {
  const services = { logs: { secret: 'secret' }, clock: { wallTimeMs: () => Date.parse(now) } };
  const changes = Object.entries(rows).map(([key, value]) => ({
    ...{ position: 0, transaction: '', version: 1, author: null, isOfTable: true, hasMore: false },
    key,
    value:
      value instanceof Uint8Array || value === null ? value : utf8Encode(JSON.stringify(value)),
  }));
  const name = { room: 'team', topic: 'notes', writer: 'w', sequence };
  return proofOfShown(services as unknown as Services, name, changes);
}

it('ignores the order of rows, removals, and the time of the run', () => {
  expect(proofOf(LATER, { b: 2, a: { at: LATER }, c: null })).toBe(
    proofOf(FIRST, { a: { at: FIRST }, b: 2 }),
  );
  expect(proofOf(LATER, { a: '2027-01-05T08:29:59' })).toBe(proofOf(FIRST, { a: FIRST }));
});

it('tells other keys, values, times and calls apart', () => {
  const proofs = [
    ...[{}, { a: 1 }, { b: 1 }, { a: 2 }, { a: 'now' }, { a: FIRST }, { a: LATER }],
    ...[{ a: '2027-01-04T10:02:00+00:00' }, { a: Uint8Array.of(254) }, { a: Uint8Array.of(255) }],
  ].map((rows) => proofOf(FIRST, rows));
  expect(new Set([...proofs, proofOf(FIRST, {}, 2)]).size).toBe(proofs.length + 1);
});
