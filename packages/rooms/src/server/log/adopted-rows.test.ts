import { utf8Encode } from '@odradek/protocol/core';
import { expect, it } from 'vitest';
import { AdoptedRows, type Adoption } from './adopted-rows.ts';
import { isFollowed, tagOfSource } from './followed-rows.ts';
import type { LogRecord } from './log-record.ts';
import type { RoomLogs } from './room-logs.ts';

const PLACE = { topic: 'items', partition: 1 };
const TAG = tagOfSource('shop');

async function open(state = new Map<string, string>()) {
  let tell: (key: string) => void;
  const partition = {
    listen(_: string, { onRecord }: { onRecord(record: object): void }) {
      tell = (key) => onRecord({ key, value: utf8Encode(state.get(key)!) });
    },
    peek: () => 0,
  };
  const written: string[] = [];
  async function changeState(_: string, key: string, next: (text?: string) => string | undefined) {
    await Promise.resolve();
    const text = next(state.get(key));
    if (text === undefined) return;
    state.set(key, text);
    written.push(key);
    tell(key);
  }
  const rows = new AdoptedRows({ state: { partition }, changeState } as unknown as RoomLogs);
  await rows.open();
  for (const key of state.keys()) tell!(key);
  const follows = (offset: number, { timestampMs = 50, id = 'shop', place = PLACE } = {}) =>
    isFollowed([{ id }], { offset, timestampMs } as LogRecord, rows.at(place, offset));
  return { rows, state, written, follows };
}

it('lists exactly the added rows, with one write for each block', async () => {
  const { rows, written, follows } = await open();
  const add = (...offsets: number[]) =>
    rows.add(
      PLACE,
      offsets.map((it): Adoption => [it, TAG, 50]),
    );
  await Promise.all([add(7, 4096), add(3, 4095), add(4, 5)]);
  await add(4, 7);
  expect(written).toEqual(['items/1/0', 'items/1/1']);
  const all = Array.from({ length: 8200 }, (_, at) => at);
  expect(all.filter((it) => follows(it))).toEqual([3, 4, 5, 7, 4095, 4096]);
});

it('reads format 1, and protects no later record, other partition or other database', async () => {
  const stored = `{"${TAG}":{"runs":[[3,2]],"untilMs":50}}`;
  const { follows } = await open(new Map([['items/1/0', stored]]));
  expect(follows(4)).toBe(true);
  for (const other of [{ timestampMs: 51 }, { id: 'other' }, { place: { ...PLACE, partition: 0 } }])
    expect(follows(4, other)).toBe(false);
});
