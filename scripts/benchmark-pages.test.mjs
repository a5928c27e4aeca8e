import { describe, expect, it } from 'vitest';
import { benchmarks } from './generate/benchmarks.mjs';
import { FIGURES, ROOM_FIGURES, figuresTable, roomsTable } from './generate/readme-figures.mjs';

const row = (name, side, median, more = {}) => ({
  ...{ name, side, median, low: median, high: median, unit: 'MiB/s' },
  ...{ commit: 'abc1234', run: 'first', rounds: 3, windowMs: 10_000 },
  machine: { cores: 2, model: 'a processor', memoryGiB: 8, node: 'v20' },
  ...more,
});

describe('the page of benchmarks', () => {
  it('opens with the results, and ends with the method', () => {
    const page = benchmarks([row('a', 'odradek', 1)], { loneMessage: 16 });
    expect(page.match(/^## .*/gm)).toEqual(['## Goals', '## a', '## Method']);
  });

  it('names the machine and the commit of each table', () => {
    const page = benchmarks([
      row('a', 'odradek', 1),
      row('b', 'odradek', 1, { commit: 'def5678' }),
    ]);
    expect(page).toMatch(/## a\n\nCommit abc1234.*a processor/);
    expect(page).toMatch(/## b\n\nCommit def5678.*a processor/);
  });

  it.each([
    [105, '| 1.05 | at least 1.1 | **no** |'],
    [130, '| 1.3 | at least 1.1 | yes |'],
  ])('says whether a rate of %i beside 100 reaches its goal', (median, cells) => {
    const name = '10,000 clients in 2,500 rooms: highest rate';
    expect(benchmarks([row(name, 'odradek', median), row(name, 'centrifugo', 100)])).toContain(
      cells,
    );
  });

  it("has the edge's rows among the goals", () => {
    const page = benchmarks([], { loneMessage: 16, refusedStranger: 0 });
    expect(page).toMatch(/lone message \| 16 rows .* at most 15 rows \| \*\*no/);
    expect(page).toMatch(/refused stranger \| 0 rows .* at most 0 rows \| yes/);
  });

  it('explains a result that beats durable ws, and not with the note on raw ws', () => {
    const name = '10,000 clients in 2,500 rooms: highest rate';
    const page = benchmarks([row(name, 'durable ws', 100), row(name, 'socket.io', 101)]);
    expect(page).toContain('`durable ws` is a limit only');
    expect(page).not.toContain('`raw ws` is no strict limit');
  });

  it.each([
    ['MiB/s', 101, 99],
    ['ms', 99, 101],
  ])('refuses a result in %s that beats the limit without a reason', (unit, better, worse) => {
    const pageWith = (median) => () =>
      benchmarks([row('a', 'raw append', 100, { unit }), row('a', 'odradek', median, { unit })]);
    expect(pageWith(better)).toThrow('odradek beats the limit of the machine');
    expect(pageWith(worse)).not.toThrow();
  });
});

describe("the README's table", () => {
  const whole = (changeOfFirst) =>
    FIGURES.flatMap(({ name, side }, at) => [
      row(name, side, 2, at === 0 ? changeOfFirst : {}),
      row(name, 'apache kafka', 1),
    ]);

  it('comes from one run with windows of ten seconds', () => {
    expect(figuresTable(whole({}))).toContain('abc1234');
    expect(() => figuresTable(whole({ run: 'second' }))).toThrow('one run');
    expect(() => figuresTable(whole({ windowMs: 1_000 }))).toThrow('10 s');
  });

  it('compares rooms only within one run, and marks a single round', () => {
    const rooms = (changeOfPeer) =>
      ROOM_FIGURES.flatMap(({ name }) => [
        row(name, 'odradek', 3),
        row(name, 'socket.io', 2),
        row(name, 'centrifugo', 1, changeOfPeer),
        row(name, 'durable ws', 4),
      ]);
    expect(roomsTable(rooms({}))).not.toContain('one round');
    expect(roomsTable(rooms({}).map((it) => ({ ...it, rounds: 1 })))).toContain('(one round)');
    expect(roomsTable(rooms({}))).toMatch(/\| \*\*3\*\*.*\| \*\*2\*\*.*\| \*\*1\*\*/);
    expect(() => roomsTable(rooms({ run: 'second' }))).toThrow('one run');
  });
});
