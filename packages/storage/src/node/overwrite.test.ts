/** Overwriting a file in a real folder, beside the journal and a backup. */
import * as fs from 'node:fs';
import { mkdtemp, readFile, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom } from '@odradek/ports/testing';
import { expect, it, onTestFinished } from 'vitest';
import { bytesOf, commit } from '../journal/machine.testing.ts';
import { openSource } from './backup/source.ts';
import { openNodeVolume } from './index.ts';
import { createIo } from './io.ts';
import { overwrite } from './overwrite.ts';
import { withQuickCalls } from './quick-calls.ts';
import { JOURNAL_FOLDER } from './small-files.ts';

it('changes only bytes that the file has, leaves none in the journal, and spares a running backup', async () => {
  const root = await mkdtemp(join(tmpdir(), 'odradek-overwrite-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  const directory = join(root, 'data');
  const ports = { clock: new ManualClock(), random: seededRandom(1), logger: silentLogger };
  const journal = { ...ports, onFailed: () => {}, limits: { writesPerSecondMin: 1 } };
  const volume = await openNodeVolume({ directory, journal });
  const patch = (position: number, name = 'log') =>
    volume.overwrite!(name, [{ position, bytes: bytesOf('___') }]);
  await volume.replace('log', bytesOf('one'));
  const file = await volume.open('log');
  await commit(file, ' two three');
  await expect(patch(4)).rejects.toMatchObject({ kind: 'locked' });
  await file.close();
  const source = await openSource(directory);
  expect(await readdir(directory)).toContain(JOURNAL_FOLDER);
  await patch(4);
  expect(await readdir(directory)).not.toContain(JOURNAL_FOLDER);
  for (const at of [-1, 11]) await expect(patch(at)).rejects.toMatchObject({ kind: 'invalid' });
  await expect(patch(0, 'missing')).rejects.toThrow('missing');
  await source.copy(0, join(root, 'copy'));
  expect(await readFile(join(root, 'copy'), 'utf8')).toBe('one two three');
  expect(await readFile(join(directory, 'log'), 'utf8')).toBe('one ___ three');
  await source.close();
  await volume.close();
});

it('lets others have the thread between many small writes', async () => {
  const root = await mkdtemp(join(tmpdir(), 'odradek-overwrite-'));
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  fs.writeFileSync(join(root, 'log'), '.'.repeat(2000));
  const io = createIo(withQuickCalls(fs, () => 0));
  let [inTurn, inTurnMax] = [0, 0];
  const write: typeof io.write = (...all) => {
    if (inTurn === 0) setImmediate(() => (inTurn = 0));
    inTurnMax = Math.max(inTurnMax, ++inTurn);
    return io.write(...all);
  };
  const patches = Array.from({ length: 1000 }, (_, n) => ({
    position: 2 * n,
    bytes: bytesOf('_'),
  }));
  await overwrite({ ...io, write }, join(root, 'log'), patches);
  expect(await readFile(join(root, 'log'), 'utf8')).toBe('_.'.repeat(1000));
  expect(inTurnMax).toBeLessThan(300);
});
