import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { RoomMessage } from '../api.ts';
import type { CopiedRecord, StoredWrite } from '../storage/format.ts';
import { OrderedMap } from './ordered-map.ts';
import type { Below, Records } from './overlay.ts';
import { RecordStore } from './record-store.ts';
import { isSameRow } from './same-record.ts';
import { Table } from './table.ts';

const rowOf = (n: number, offset = -1): CopiedRecord | undefined =>
  n === 0
    ? undefined
    : { offset, timestampMs: 0, author: null, key: '', headers: [], value: Uint8Array.of(n) };
const numberIn = (row: CopiedRecord | undefined): number => row?.value![0] ?? 0;

const [SET, ADD, COPY, SUM, FOLLOW] = [0, 1, 2, 3, 4];

/** What a write reads and writes can depend on the rows. */
function effectOf([kind, one, other]: Uint8Array, below: Below): Records {
  const get = (key: number): number => numberIn(below.get(`${key}`));
  const set = (key: number, n: number): Records => new Map([[`${key}`, rowOf(n)]]);
  if (kind === SET) return set(one!, other!);
  if (kind === ADD) return set(one!, get(one!) + 1);
  if (kind === COPY)
    return get(one!) ? new Map([...set(other!, get(one!)), ...set(one!, 0)]) : new Map();
  if (kind === FOLLOW) return set(get(one!) % 4, get(get(other!) % 4));
  return set(
    one!,
    [...new Set(below.ids())].reduce((sum, key) => sum + numberIn(below.get(key)), 0) % 5,
  );
}

class Room {
  runs = 0;
  ownSequence = 0;
  readonly lane = new OrderedMap<number, StoredWrite>();
  readonly confirmed: Records = new Map();
  #count = 0;
  readonly #store = new RecordStore<number>({
    run: ({ write }, below) => {
      this.runs++;
      const run = (): Records => effectOf(write.body!, below);
      return write.body![0] === SET ? run() : Promise.resolve().then(run);
    },
    isSameInput: isSameRow,
    placeOf: (_, before) => before?.place || ++this.#count,
    decode: (id, record) => ({ id, value: numberIn(record) }) as RoomMessage<number>,
  });

  write(sequence: number, ...body: number[]): void {
    this.lane.set(sequence, { sequence, body: Uint8Array.from(body) } as StoredWrite);
  }

  confirm(key: string, n: number): void {
    this.confirmed.set(key, rowOf(n, ++this.#count));
    this.#store.confirm(key, this.confirmed.get(key));
  }

  confirmFirstWrite(): void {
    const [write] = this.lane.scan({ after: this.ownSequence }, 1);
    if (write === undefined) return;
    this.ownSequence = write.sequence;
    for (const [key, row] of effectOf(write.body!, belowOf(this.confirmed)))
      this.confirm(key, numberIn(row));
  }

  restore(): void {
    this.ownSequence = 0;
    this.confirmed.clear();
    this.#store.replace();
  }

  async advance(): Promise<Table<number>> {
    const isConfirmed = ({ sequence }: StoredWrite): boolean => sequence <= this.ownSequence;
    return this.#store.advance({ lane: this.lane.snapshot(), basis: '', isConfirmed });
  }

  replayed(): Record<string, number> {
    const rows = new Map(this.confirmed);
    for (const { body } of this.lane.scan({ after: this.ownSequence }))
      for (const [key, row] of effectOf(body!, belowOf(rows))) rows.set(key, row);
    return Object.fromEntries(
      [...rows].flatMap(([key, row]) => (row ? [[key, numberIn(row)]] : [])),
    );
  }
}

const belowOf = (rows: Records): Below => ({
  get: (key) => rows.get(key),
  ids: () => [...rows.keys()],
});

const shownIn = ({ messages }: Table<number>): Record<string, number> =>
  Object.fromEntries(messages.scan().map(({ id, value }) => [id, value]));

it('shows what a replay of all pending writes gives, and leaves earlier snapshots alone', async () => {
  const small = fc.nat(3);
  const step = fc.tuple(fc.nat(11), fc.integer({ min: 1, max: 20 }), fc.nat(FOLLOW), small, small);
  const turns = fc.array(fc.array(step, { maxLength: 4 }), { minLength: 20, maxLength: 40 });
  await fc.assert(
    fc.asyncProperty(turns, async (all) => {
      const room = new Room();
      let [before, expectedBefore] = [new Table<number>(), room.replayed()];
      for (const steps of all) {
        const [advancing, expected] = [room.advance(), room.replayed()];
        // These arrive while predictions run.
        for (const [choice, sequence, kind, one, other] of steps)
          if (choice < 5) room.write(sequence, kind, one, other);
          else if (choice < 7) room.lane.set(sequence, undefined);
          else if (choice < 10) room.confirm(`${one}`, other);
          else if (choice < 11) room.confirmFirstWrite();
          else room.restore();
        const table = await advancing;
        expect([shownIn(before), shownIn(table)]).toEqual([expectedBefore, expected]);
        const changed = [...'0123'].filter((key) => expected[key] !== expectedBefore[key]);
        expect(table.changedSince(before)).toEqual(expect.arrayContaining(changed));
        [before, expectedBefore] = [table, expected];
      }
    }),
  );
});

it('runs a write again only if something that it has read has another value', async () => {
  const room = new Room();
  const runsAfter = async (change: () => void): Promise<number> => {
    room.runs = 0;
    change();
    await room.advance();
    return room.runs;
  };
  for (let sequence = 1; sequence <= 1000; sequence++) room.write(sequence, ADD, sequence % 10);
  expect(await runsAfter(() => room.confirm('1', 7))).toBe(1000);
  expect(await runsAfter(() => room.confirm('unread', 1))).toBe(0);
  expect(await runsAfter(() => room.write(1001, SUM, 20))).toBe(1);
  expect(await runsAfter(() => room.confirm('1', 7))).toBe(0);
  expect(await runsAfter(() => room.confirmFirstWrite())).toBe(0);
  expect(await runsAfter(() => room.confirm('new', 1))).toBe(1);
  expect(await runsAfter(() => room.confirm('2', 7))).toBe(101);
});
