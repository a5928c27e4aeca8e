/**
 * Three people type 100,000 keystrokes, one of them offline for the first half. They type as fast as they can, so a write
 * carries many keystrokes. The campaign `yjs` makes each a write of its own.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import * as Y from 'yjs';
import { connect } from '../../packages/node/src/entries/index.ts';
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { campaign } from '../support/campaign.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { notes, startNoteServer } from './notes.ts';

const KEYSTROKES = 100_000;
const isEachWritten = process.env['TEST_KEYSTROKES'] === 'each';
const TIMEOUT_MS = isEachWritten ? 1_800_000 : 600_000;
const { seeds, report } = campaign('yjs', 1);

const logBytesIn = (folder: string): number =>
  readdirSync(folder)
    .filter((name) => name.endsWith('.log'))
    .reduce(
      (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );

it.each(seeds)(
  '100,000 keystrokes give one text, a small download and a small log (seed %i)',
  async (seed) => {
    const folder = await temporaryFolder();
    onTestFinished(() => folder[Symbol.asyncDispose]());
    const server = await startNoteServer({
      dataDir: folder.path,
      config: { 'log.cleaner.backoff.ms': 200 },
    });
    const people = [await server.open('ada'), await server.open('bob'), await server.open('eve')];
    const random = new SeededRandom(seed, 'keystrokes');
    const cursors = [0, 0, 0];
    people[2]!.goOffline();
    for (let stroke = 0; stroke < KEYSTROKES; stroke++) {
      if (stroke === KEYSTROKES / 2) people[2]!.goOnline();
      const { text, provider } = people[stroke % 3]!;
      let at =
        random.below(100) === 0
          ? random.below(text.length + 1)
          : Math.min(cursors[stroke % 3]!, text.length);
      if (at > 0 && random.below(10) === 0) text.delete(--at, 1);
      else text.insert(at++, 'etaoin shrdlu'[random.below(13)]!);
      cursors[stroke % 3] = at;
      const isOnline = stroke % 3 !== 2 || stroke >= KEYSTROKES / 2;
      const flushed = isEachWritten && isOnline ? provider.flush() : undefined;
      if (stroke % (isEachWritten ? 10 : 500) === 0) await Promise.all([flushed, nextTurn()]);
    }
    for (const { provider } of people) await provider.flush();
    const texts = (): Set<string> => new Set(people.map(({ text }) => text.toString()));
    await until(() => texts().size === 1);
    expect(people[0]!.text.length).toBeGreaterThan(0.75 * KEYSTROKES);
    const merged = Y.encodeStateAsUpdate(people[0]!.provider.doc).length;

    // The last merge may still be under way. A reader that came now would hold it up, because all share one thread.
    const { client } = people[0]!;
    const rows = client.room('note').rows(notes);
    const storedBytes = (): number =>
      JSON.stringify(Array.from(rows.getSnapshot().rows.values(), ({ value }) => value)).length;
    await until(
      () =>
        client.getSnapshot().pending === 0 && !rows.get('claims') && storedBytes() < 1.7 * merged,
    );
    const reader = await server.open('new');
    expect(reader.text.toString()).toBe(people[0]!.text.toString());
    const downloaded = reader.downloaded();
    expect(downloaded).toBeLessThanOrEqual(2 * merged);
    await reader.client.close();

    // Compaction waits for the end of a segment, which takes an hour.
    const log = join(folder.path, 'notes-0');
    const written = logBytesIn(log);
    await using bus = await connect({ brokers: server.broker.brokers });
    await bus.admin.alterConfig(
      { topic: 'notes' },
      { 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' },
    );
    const compacted = async (): Promise<number> => {
      people[0]!.text.insert(0, '.');
      await people[0]!.provider.flush();
      return logBytesIn(log);
    };
    await expect.poll(compacted, { interval: 1000 }).toBeLessThanOrEqual(2 * merged);
    expect(people.flatMap(({ errors }) => errors)).toEqual([]);
    report({ merged, downloaded, written, compacted: logBytesIn(log) });
  },
  TIMEOUT_MS,
);
