import type { Valued } from '@odradek/client/versions';
import { expect, it, vi } from 'vitest';
import { PredictedRows } from './predicted-rows.ts';

const row = (byte: number): Valued => ({ value: Uint8Array.of(byte), headers: [] });

it('lays changes over the confirmed rows, and goes through them only to list them', () => {
  const confirmed = new Map(['a', 'b', 'c'].map((key) => [key, row(0)]));
  const iterate = vi.spyOn(confirmed, Symbol.iterator as never);
  const rows = new PredictedRows(confirmed);
  rows.put('a', row(1));
  for (const key of ['b', 'b', 'missing']) rows.put(key, { value: null, headers: [] });
  for (const key of ['d', 'd', 'e']) rows.put(key, row(2));
  expect([rows.size, rows.get('a'), rows.get('b')]).toEqual([4, row(1), undefined]);
  expect(iterate).not.toHaveBeenCalled();

  expect(Object.fromEntries(rows.all())).toEqual({ a: row(1), c: row(0), d: row(2), e: row(2) });
  expect([...confirmed.values()]).toEqual([row(0), row(0), row(0)]);
});
