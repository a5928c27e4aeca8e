/**
 * Several writers use a volume with a journal in random ways, until the process is killed or the power fails. That also
 * happens during a replay. Afterwards, each file must have all that its writer was promised, and nothing that was erased.
 */
import type { AppendFile, Random, Volume } from '@odradek/ports';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { Machine, bytesOf, settled, textOf } from './machine.testing.ts';

const ROUNDS = 12;

/** The file begins with `prefix`. If `exactly` is set, it is one of these contents, where '' also stands for no file. */
interface Promised {
  prefix: string;
  exactly: readonly string[] | undefined;
}

const below = (random: Random, limit: number): number => random.uint32() % limit;
const someText = (random: Random, lengthMax: number): string =>
  textOf(random.bytes(1 + below(random, lengthMax)))!;

async function writeLog(volume: Volume, name: string, promised: Promised, random: Random) {
  let content = textOf(await volume.readSmall(name)) ?? '';
  let file: AppendFile = await volume.open(name);
  await file.sync();
  for (;;) {
    promised.prefix = content;
    const choice = below(random, 40);
    if (choice === 0) {
      promised.prefix = content = content.slice(0, below(random, content.length + 1));
      promised.exactly = undefined;
      await Promise.all([file.truncate(content.length), file.sync()]);
      promised.exactly = [content];
    } else if (choice === 1) {
      await file.close();
      promised.prefix = content = '';
      promised.exactly = undefined;
      await volume.remove(name);
      file = await volume.open(name);
    } else if (choice === 2) {
      await file.close();
      file = await volume.open(name);
    } else {
      promised.exactly = undefined;
      const texts = Array.from({ length: 1 + below(random, 3) }, () => someText(random, 400));
      const appends = texts.map((text) => file.append([bytesOf(text)], below(random, 10) > 0));
      await Promise.all([...appends, file.sync()]);
      content += texts.join('');
      promised.prefix = content;
      promised.exactly = [content];
    }
    // A crash may also come between two changes.
    await volume.list(name);
  }
}

async function writeSmallFiles(volume: Volume, promises: Map<string, Promised>, random: Random) {
  for (;;) {
    const name = `small/${below(random, 30)}`;
    const [old, text] = [textOf(await volume.readSmall(name)) ?? '', someText(random, 100)];
    const before = promises.get(name)?.exactly ?? [];
    promises.set(name, { prefix: '', exactly: [...before, old, text] });
    await volume.replace(name, bytesOf(text), below(random, 10) > 0);
    promises.set(name, { prefix: '', exactly: [text] });
  }
}

it.each(seeds(12))('keeps its promises through crashes, with seed %i', async (seed) => {
  const random = seededRandom(seed);
  /** The operations of the disk end in a random order. */
  const waiting: (() => void)[] = [];
  const machine = new Machine(seed, () => new Promise((resolve) => waiting.push(resolve)));
  const run = async (steps: number, isDone = (): boolean => false): Promise<void> => {
    for (let step = 0; step < steps && !isDone(); step++) {
      await settled();
      waiting.splice(below(random, waiting.length || 1), 1)[0]?.();
      machine.clock.advance(1);
    }
  };
  const crash = async (): Promise<void> => {
    await settled();
    if (below(random, 4) === 0) machine.disk.kill();
    else machine.disk.crash();
    waiting.length = 0;
  };
  const errors: unknown[] = [];
  const logs = ['a/log', 'b/log', 'c/log'];
  const promises = new Map(logs.map((it) => [it, { prefix: '', exactly: undefined } as Promised]));
  let replays = 0;
  for (let round = 0; round < ROUNDS; round++) {
    if (machine.journal.files.size > 0) replays += 1;
    let volume: Volume | undefined;
    for (let steps = below(random, 8); ; steps = 1_000) {
      const limits = { lapBytes: 512 << below(random, 4), blockBytes: 2_048, entryBytesMax: 380 };
      machine.start({ ...limits, quietMs: 10 }).then(
        (it) => (volume = it),
        (error: unknown) => errors.push(error),
      );
      await run(steps, () => volume !== undefined);
      await settled();
      expect(errors).toEqual([]);
      if (volume !== undefined) break;
      await crash();
    }
    for (const [name, { prefix, exactly }] of promises) {
      const state = machine.disk.files.get(name);
      const found = textOf(state?.read(0, state.sizeBytes)) ?? '';
      expect(found.startsWith(prefix), `${name} has its synced bytes`).toBe(true);
      expect(exactly?.includes(found) ?? true, `${name} has no other bytes`).toBe(true);
    }
    const writers = logs.map((name) => writeLog(volume!, name, promises.get(name)!, random));
    Promise.all([...writers, writeSmallFiles(volume, promises, random)]).catch((error: unknown) =>
      errors.push(error),
    );
    await run(below(random, 300));
    await crash();
  }
  expect([errors, machine.failures]).toEqual([[], []]);
  expect(replays).toBeGreaterThan(0);
});
