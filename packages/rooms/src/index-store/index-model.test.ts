/** Compares the index with a plain list of records, while it is stored, merged, damaged and cut off. */
import { silentLogger, type Random } from '@odradek/ports';
import { ManualClock, seededRandom, seeds } from '@odradek/ports/testing';
import { crc32cJs } from '@odradek/protocol/core';
import { MemoryDisk } from '@odradek/storage/memory';
import { expect, it } from 'vitest';
import { EMPTY_DIGEST, toggleRow } from '../records/digest.ts';
import { DamagedIndex, openIndexStore, type IndexedRoom, type PartitionIndex } from './index.ts';

interface Logged {
  readonly kind: 'record' | 'refusal' | 'deletion' | 'logStart';
  readonly room: string;
  readonly offset: number;
  readonly key: string;
  readonly user: string;
  readonly sequence: number;
  readonly isDeleted: boolean;
}

/** The offsets pass 2^32. */
const FIRST_OFFSET = 2 ** 32 - 1500;
const timeOf = (offset: number): number => 1_700_000_000_000 + 7 * offset;

class Partition {
  index!: PartitionIndex;
  readonly log: Logged[] = [];
  readonly #hasRows: boolean;
  readonly #random: Random;

  constructor(hasRows: boolean, random: Random) {
    this.#hasRows = hasRows;
    this.#random = random;
  }

  append(): void {
    const chance = this.#below(1000);
    const logged: Logged = {
      kind: chance < 2 ? 'logStart' : chance < 8 ? 'deletion' : chance < 50 ? 'refusal' : 'record',
      room: this.#room(),
      offset: (this.log.at(-1)?.offset ?? FIRST_OFFSET) + 1 + this.#below(2),
      key: `key ${this.#below(200)}`,
      user: `user ${this.#below(3)}`,
      sequence: 2 ** 33 + (this.log.length ^ 5),
      isDeleted: this.#hasRows && this.#below(4) === 0,
    };
    this.log.push(logged);
    this.#add(logged);
  }

  /** Adds what is behind the checkpoint. */
  catchUp(): void {
    for (const logged of this.log.slice((this.index.checkpoint as number | undefined) ?? 0))
      this.#add(logged);
  }

  /** Starts a query of each kind. The expected answers are those at the time of the call. */
  async check(): Promise<void> {
    const { index, log } = this;
    const some = log[this.#below(log.length)]!;
    const { room, key, user, offset } = some;
    const records = this.#recordsOf(room);
    const writes = log.filter((l) => l.room === room && l.user === user && isWrite(l));
    const sequence = some.sequence + this.#below(2);
    const write = writes.find((l) => l.sequence === sequence);
    const passed = writes.some((l) => l.sequence > sequence) ? 'passed' : undefined;
    const pairs: [Promise<unknown>, unknown][] = [
      [index.deletedAt(room), this.#deletedAt(room)],
      [
        index.write(room, user, sequence),
        write === undefined
          ? passed
          : write.kind === 'refusal'
            ? 'refused'
            : { offset: write.offset },
      ],
    ];
    const after = this.#below(3) === 0 ? -1 : offset;
    const later = records.filter((l) => l.offset > after);
    if (this.#hasRows) {
      const existing = records.filter((l) => !l.isDeleted);
      const digest = existing.reduce(
        (d, l) => toggleRow(d, l.offset, timeOf(l.offset)),
        EMPTY_DIGEST,
      );
      pairs.push(
        [index.row(room, key), existing.find((l) => l.key === key)?.offset],
        [
          index.rows(room, after).then((rows) => [Array.from(rows.offsets), rows.digest]),
          [(after < 0 ? existing : later).map((l) => l.offset), digest],
        ],
      );
    } else {
      const before = this.#below(2) === 0 ? Infinity : offset + this.#below(2000);
      const count = 1 + this.#below(400);
      const offsets = later.map((l) => l.offset).filter((other) => other < before);
      pairs.push(
        [index.events(room, { after, before }, count, 'oldest'), offsets.slice(0, count)],
        [index.events(room, { after, before }, count, 'newest'), offsets.slice(-count)],
        [index.hasEvent(room, offset, timeOf(offset)), records.includes(some)],
        [index.hasEvent(room, offset, timeOf(offset) + 1), false],
        [
          index.countEvents(room, after, user, count),
          Math.min(count, later.filter((l) => l.user !== user).length),
        ],
      );
    }
    expect(await Promise.all(pairs.map(([answer]) => answer))).toEqual(
      pairs.map((pair) => pair[1]),
    );
  }

  async checkRooms(): Promise<void> {
    const listed: IndexedRoom[] = [];
    let after: string | undefined;
    do {
      const { rooms, next } = await this.index.rooms(after, 7);
      expect(rooms.length).toBeLessThanOrEqual(7);
      listed.push(...rooms);
      after = next;
    } while (after !== undefined);
    const expected = [...new Set(this.log.map((l) => l.room))]
      .map((room) => this.#recordsOf(room).filter((l) => !l.isDeleted))
      .filter((records) => records.length > 0)
      .map((records) => ({ lastOffset: records.at(-1)!.offset, count: records.length }));
    const byOffset = (a: IndexedRoom, b: IndexedRoom): number => a.lastOffset - b.lastOffset;
    expect(listed.toSorted(byOffset)).toEqual(expected.toSorted(byOffset));
    const range = { after: this.log[10]?.offset ?? -1, before: this.log.at(-10)?.offset ?? 0 };
    const rows = [...new Set(this.log.map((l) => l.room))]
      .flatMap((room) => this.#recordsOf(room).filter((l) => this.#hasRows && !l.isDeleted))
      .map((l) => l.offset)
      .filter((offset) => offset > range.after && offset < range.before)
      .sort((a, b) => a - b);
    for (const count of [5, 100_000])
      expect([...(await this.index.allRows(range, count))]).toEqual(rows.slice(0, count));
  }

  #add({ kind, room, offset, key, user, sequence, isDeleted }: Logged): void {
    if (kind === 'logStart') return this.index.setLogStart(offset - 2000);
    if (kind === 'deletion') return this.index.deleteRoom(room, offset);
    this.index.addWrite(room, user, sequence, offset, kind === 'refusal');
    if (kind === 'refusal') return;
    if (this.#hasRows) this.index.addRow(room, key, offset, timeOf(offset), isDeleted);
    else this.index.addEvent(room, offset, timeOf(offset), user);
  }

  #recordsOf(room: string): Logged[] {
    const logStart = (this.log.findLast((l) => l.kind === 'logStart')?.offset ?? 0) - 2000;
    const start = Math.max(logStart, this.#deletedAt(room) + 1);
    const all = this.log.filter((l) => l.kind === 'record' && l.room === room && l.offset >= start);
    const latest = new Map(all.map((l) => [l.key, l]));
    return this.#hasRows ? all.filter((l) => latest.get(l.key) === l) : all;
  }

  #deletedAt(room: string): number {
    return this.log.findLast((l) => l.kind === 'deletion' && l.room === room)?.offset ?? -1;
  }

  #room(): string {
    return this.#below(2) === 0 ? 'large' : `room ${this.#below(30)}`;
  }

  #below(limit: number): number {
    return this.#random.uint32() % limit;
  }
}

const isWrite = ({ kind }: Logged): boolean => kind === 'record' || kind === 'refusal';

it.each(seeds(6))('answers as a list of the records does (seed %i)', async (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => random.uint32() % limit;
  const pass = async (turns: number): Promise<void> => {
    for (; turns > 0; turns--) await undefined;
  };
  const traits = { durability: 'disk', openFilesMax: 3 } as const;
  const disk = new MemoryDisk({ random, traits, pace: () => pass(below(10)) });
  const partitions = [new Partition(false, random), new Partition(true, random)];
  const checks: Promise<void>[] = [];
  let isDamaged = false;
  let resumed = 0;

  for (let life = 0; life < 8; life++) {
    const clock = new ManualClock();
    const volume = disk.mount();
    const options = { volume, clock, random, crc32c: crc32cJs, logger: silentLogger };
    const store = openIndexStore({ ...options, memoryBytes: 6000 << below(4) });
    for (const [number, partition] of partitions.entries()) {
      partition.index = await store.open(`topic-${number}`);
      if (partition.index.checkpoint !== undefined) resumed++;
      partition.catchUp();
    }
    const mend = (partition: Partition) => (error: unknown) => {
      if (!isDamaged || !(error instanceof DamagedIndex)) throw error;
      void partition.index.clear();
      partition.catchUp();
    };

    for (let step = 0; step < 50; step++) {
      const partition = partitions[below(2)]!;
      for (let count = 1 + below(50); count > 0; count--) partition.append();
      checks.push(partition.check().catch(mend(partition)));
      if (below(30) === 0) disk.failNext((['append', 'sync', 'replace'] as const)[below(3)]!);
      if (below(4) === 0) continue;
      let isWaiting = true;
      void Promise.resolve(partition.index.advance(partition.log.length, 100)).then(
        () => (isWaiting = false),
      );
      // oxlint-disable-next-line no-unmodified-loop-condition
      for (await pass(below(200)); isWaiting; await pass(50)) clock.advance(500);
    }
    await Promise.all(checks.splice(0));
    for (const partition of partitions) await partition.checkRooms().catch(mend(partition));

    disk.failNothing();
    const ending = below(3);
    if (ending === 0) await store.close().then(() => volume.close());
    else if (ending === 1) disk.kill();
    else disk.crash();
    if (below(4) > 0) continue;
    const damaged = disk.mount();
    const files = (await damaged.list('')).filter(({ sizeBytes }) => sizeBytes > 0);
    const { name, sizeBytes } = files[below(files.length)]!;
    if (below(4) === 0) await damaged.remove(name);
    else disk.corrupt(name, below(sizeBytes), 1 << below(8));
    await damaged.close();
    isDamaged = true;
  }
  expect(resumed).toBeGreaterThan(5);
});
