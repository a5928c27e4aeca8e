import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { Changes } from './changes.ts';
import { BYTES } from './codecs.ts';

it.each(seeds(3))('keeps changes as a sorted map does (seed %i)', (seed) => {
  const random = seededRandom(seed);
  const below = (limit: number): number => random.uint32() % limit;
  const anyKey = (): string =>
    ['', 'a', 'abcd', 'é', '\ud7ff', 'long'.repeat(90)][below(6)] + String(below(700));
  const changes = new Changes(below(2) * 1e6);
  const model = new Map<string, string | undefined>();
  const inserted = new Set<string>();
  const textAt = (address: number): string | undefined => changes.valueAt(address, BYTES)?.join();
  for (let step = 0; step < 6000; step++) {
    const key = anyKey();
    const value = random.bytes(below(below(4) === 0 ? 80 : 9));
    // The second half mostly deletes, so that whole runs go.
    const kind = step < 3000 ? below(8) : below(30) && 7;
    const wasInserted = inserted.delete(key);
    model.set(key, kind === 7 ? undefined : value.join());
    if (kind === 0) changes.storeGrowing(key, value);
    else if (kind === 1) changes.store(key, false, value.subarray(0, 3), value.subarray(3));
    else if (kind < 7) changes.store(key, Boolean(inserted.add(key)), value);
    else changes.delete(key);
    if (kind === 7 && wasInserted) model.delete(key);
    expect(changes.find(key) < 0).toBe(!model.has(key));
    if (step % 50 !== 0) continue;
    const range = { from: anyKey(), to: anyKey(), isBackward: below(2) === 0 };
    const count = 1 + below(300);
    const keys = [...model.keys()].filter((it) => it >= range.from && it < range.to).sort();
    if (range.isBackward) keys.reverse();
    expect(changes.within(range, count).map((it) => [changes.keyAt(it), textAt(it)])).toEqual(
      keys.slice(0, count).map((it) => [it, model.get(it)]),
    );
  }
  expect(Array.from(changes.puts(), ([key, value]) => [key, value?.join()])).toEqual(
    [...model.keys()].sort().map((it) => [it, model.get(it)]),
  );
});

it('forgets inserted keys that are deleted, also whole runs of them', () => {
  const changes = new Changes();
  const keys = Array.from({ length: 1000 }, (_, at) => `key-${1000 + at}`);
  for (const key of keys) changes.store(key, true, Uint8Array.of(1));
  expect(changes.bytes / keys.length).toBeLessThan(30);
  for (const key of keys.slice(0, 900)) changes.delete(key);
  changes.store('key-1500', true, Uint8Array.of(1));
  const found = changes.within({ from: '', to: 'key-1901', isBackward: true }, 9);
  expect(found.map((it) => changes.keyAt(it))).toEqual(['key-1900', 'key-1500']);
});

it('extends a value by its address, and refuses the address of one that was replaced', () => {
  const changes = new Changes();
  const addresses = ['a', 'bcde'].map((key) => changes.storeGrowing(key, Uint8Array.of(0)));
  for (let byte = 1; byte < 200; byte++)
    for (const [at, address] of addresses.entries())
      addresses[at] = changes.extend(address, Uint8Array.of(byte, 255), 1);
  const all = Uint8Array.from({ length: 200 }, (_, byte) => byte);
  expect([...changes.puts()]).toEqual([
    ['a', all],
    ['bcde', all],
  ]);
  expect(changes.bytes).toBeLessThan(3 * 2 * all.length);
  changes.delete('a');
  expect(() => changes.extend(addresses[0]!, all, 1)).toThrow('replaced');
});
