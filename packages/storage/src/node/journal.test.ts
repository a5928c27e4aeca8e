/** The journal in a real folder. A copy of an open volume's folder, with files cut short, stands for a power loss. */
import changeableFs, * as nodeFs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@odradek/ports';
import { ManualClock, seededRandom, volumeContract } from '@odradek/ports/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { bytesOf, commit, journalingAll } from '../journal/machine.testing.ts';
import { replayJournal } from '../journal/replay.ts';
import { DATA_FOLDER, createBackup, restoreBackup } from './backup/index.ts';
import { openNodeVolume, type NodeFs } from './index.ts';
import { createIo } from './io.ts';
import { NodeJournalFiles } from './journal-files.ts';
import { JOURNAL_MARKER } from './journal-marker.ts';
import { refusingFs } from './refusing-fs.testing.ts';
import { JOURNAL_FOLDER } from './small-files.ts';

const { cpSync, existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } = nodeFs;
const PAGE_BYTES = 4096;
const newFolder = (): string => mkdtempSync(join(tmpdir(), 'odradek-journal-'));
const remove = (path: string): void => rmSync(path, { recursive: true, force: true });
const read = (...path: string[]): string => readFileSync(join(...path), 'latin1');

function folderOfTest(): string {
  const path = newFolder();
  onTestFinished(() => remove(path));
  return path;
}

async function open(directory: string, fs: NodeFs = nodeFs) {
  const volume = await openNodeVolume({
    directory,
    fs,
    journal: {
      clock: new ManualClock(),
      random: seededRandom(1),
      logger: silentLogger,
      onFailed: () => {},
      limits: { writesPerSecondMin: 1, lapBytes: 16_384 },
    },
  });
  // The journal is not used before the first flush.
  await volume.replace('boot', bytesOf(''));
  rmSync(join(directory, 'boot'));
  return volume;
}

volumeContract('a folder with a journal', () => {
  const directory = newFolder();
  return {
    open: async () => journalingAll(await open(directory)),
    dispose: async () => remove(directory),
  };
});

/** Returns a folder whose files lack what is in its journal. */
async function afterPowerLoss(fs?: NodeFs): Promise<string> {
  const [directory, copy] = [folderOfTest(), folderOfTest()];
  const volume = await open(directory, fs);
  await volume.replace('a/id', bytesOf('id'), true);
  const [a, b] = [await volume.open('a/log'), await volume.open('b/log')];
  await Promise.all([commit(a, 'one'), commit(b, 'uno')]);
  await commit(a, ' two');
  cpSync(join(directory, JOURNAL_FOLDER), join(copy, JOURNAL_FOLDER), { recursive: true });
  cpSync(join(directory, JOURNAL_MARKER), join(copy, JOURNAL_MARKER));
  await volume.close();
  expect(readdirSync(directory).sort()).toEqual(['a', 'b']);
  nodeFs.mkdirSync(join(copy, 'a'));
  nodeFs.writeFileSync(join(copy, 'a/id'), 'garbage');
  nodeFs.writeFileSync(join(copy, 'a/log'), '\0\0\0 t');
  return copy;
}

const contentsOf = (directory: string): string[] =>
  ['a/id', 'a/log', 'b/log'].map((name) => read(directory, name));
const CONTENTS = ['id', 'one two', 'uno'];

describe('a journal that a power loss has left', () => {
  it('is replayed, also by an owner that uses none', async () => {
    const directory = await afterPowerLoss();
    await (await openNodeVolume({ directory })).close();
    expect(contentsOf(directory)).toEqual(CONTENTS);
    expect(readdirSync(directory).sort()).toEqual(['a', 'b']);
  });

  it('stays if the replay fails', async () => {
    const directory = await afterPowerLoss();
    const { fs, refuseNext } = refusingFs();
    refuseNext('fdatasync', 'EIO', 1);
    await expect(openNodeVolume({ directory, fs })).rejects.toThrow(/replay of the journal.*EIO/);
    expect(readdirSync(join(directory, JOURNAL_FOLDER))).toHaveLength(1);
    await (await openNodeVolume({ directory })).close();
    expect(contentsOf(directory)).toEqual(CONTENTS);
  });

  it('is complete on a file system without O_DIRECT, where each write is flushed', async () => {
    let flushes = 0;
    const fs = {
      ...refusingFs().fs,
      fdatasync: (fd: number, done: () => void) => ((flushes += 1), nodeFs.fdatasync(fd, done)),
      open(path: string, flags: string | number, mode: number, done: (error: unknown) => void) {
        if (typeof flags === 'number' && (flags & nodeFs.constants.O_DIRECT) !== 0)
          done(Object.assign(new Error('EINVAL'), { code: 'EINVAL' }));
        else nodeFs.open(path, flags, mode, done);
      },
    } as unknown as NodeFs;
    const directory = await afterPowerLoss(fs);
    // At least three writes to the journal, and the three files.
    expect(flushes).toBeGreaterThanOrEqual(6);
    await (await openNodeVolume({ directory })).close();
    expect(contentsOf(directory)).toEqual(CONTENTS);
  });

  it('is replayed before a backup', async () => {
    const [directory, backup] = [await afterPowerLoss(), folderOfTest()];
    await createBackup(directory, backup);
    expect(contentsOf(join(backup, DATA_FOLDER))).toEqual(CONTENTS);
  });

  it('is moved aside by a restore, with the files that it belongs to', async () => {
    const [directory, source, backup] = [await afterPowerLoss(), folderOfTest(), folderOfTest()];
    nodeFs.writeFileSync(join(source, 'restored'), 'x');
    await createBackup(source, backup);
    const { replacedFolder } = await restoreBackup(backup, directory, { mayReplace: true });
    await (await openNodeVolume({ directory })).close();
    expect(existsSync(join(directory, 'a'))).toBe(false);
    await (await openNodeVolume({ directory: replacedFolder! })).close();
    expect(contentsOf(replacedFolder!)).toEqual(CONTENTS);
  });
});

/** Returns a folder whose journal has had several laps, and so has two files. */
async function afterLaps(): Promise<string> {
  const [directory, copy] = [folderOfTest(), folderOfTest()];
  const volume = await open(directory);
  const file = await volume.open('log');
  for (let i = 0; i < 30; i++) await commit(file, 'x');
  for (const name of ['log', JOURNAL_FOLDER, JOURNAL_MARKER])
    cpSync(join(directory, name), join(copy, name), { recursive: true });
  await volume.close();
  return copy;
}

describe('a folder that has lost its journal', () => {
  it('is refused by a broker and a backup until the journal is back', async () => {
    const directory = await afterPowerLoss();
    const [journal, aside] = [join(directory, JOURNAL_FOLDER), join(folderOfTest(), 'aside')];
    nodeFs.renameSync(journal, aside);
    const refusal = /journal .* is missing.*remove .*journal-in-use/;
    await expect(openNodeVolume({ directory })).rejects.toThrow(refusal);
    await expect(createBackup(directory, folderOfTest())).rejects.toThrow(refusal);
    nodeFs.renameSync(aside, journal);
    await (await openNodeVolume({ directory })).close();
    expect(contentsOf(directory)).toEqual(CONTENTS);
  });

  it.each([0, 1])('is refused without file %i, until the loss is accepted', async (index) => {
    const directory = await afterLaps();
    const journal = join(directory, JOURNAL_FOLDER);
    rmSync(join(journal, readdirSync(journal)[index]!));
    await expect(openNodeVolume({ directory })).rejects.toThrow('is missing');
    rmSync(join(directory, JOURNAL_MARKER));
    await (await openNodeVolume({ directory })).close();
  });

  it('opens if a version that does not know the marker has replayed the journal', async () => {
    const directory = await afterLaps();
    const files = new NodeJournalFiles(createIo(nodeFs), directory, () => undefined);
    await replayJournal({
      files: Object.assign(files, {
        marker: undefined,
        removeAll: async () => remove(files.location),
      }) as never,
      sizeOf: async () => 0,
      async restore(name, pieces, isWhole) {
        if (isWhole) nodeFs.writeFileSync(join(directory, name), pieces[0]!.bytes);
      },
    });
    await (await openNodeVolume({ directory })).close();
    expect(readdirSync(directory)).toEqual(['log']);
  });
});

describe('a backup of a read-only folder', () => {
  /** Permissions do not stop root, so this refuses to open files for writing, as a read-only mount does. */
  const backUp = (directory: string, backup = folderOfTest()) => {
    const refusal = Object.assign(new Error('read-only'), { code: 'EROFS' });
    const realOpen = changeableFs.open as (...all: unknown[]) => void;
    const opening = vi.spyOn(changeableFs, 'open').mockImplementation(((...all: unknown[]) => {
      if (String(all[0]).startsWith(directory) && all[1] !== 'r')
        (all.at(-1) as (error: Error) => void)(refusal);
      else realOpen(...all);
    }) as never);
    syncBuiltinESMExports();
    return createBackup(directory, backup).finally(() => {
      opening.mockRestore();
      syncBuiltinESMExports();
    });
  };

  it('replays the journal in the copy, and leaves the folder as it is', async () => {
    const [directory, backup] = [await afterPowerLoss(), folderOfTest()];
    const restored = folderOfTest();
    await backUp(directory, backup);
    expect(read(directory, 'a/id')).toBe('garbage');
    await restoreBackup(backup, restored, { mayReplace: false });
    expect(contentsOf(restored)).toEqual(CONTENTS);
    expect(readdirSync(join(backup, DATA_FOLDER)).sort()).toEqual(['a', 'b']);
  });

  it('refuses a folder that has lost its journal', async () => {
    const directory = await afterPowerLoss();
    remove(join(directory, JOURNAL_FOLDER));
    await expect(backUp(directory)).rejects.toThrow('is missing');
  });

  it('refuses a folder that a broker uses', async () => {
    const directory = folderOfTest();
    const volume = await open(directory);
    await expect(backUp(directory)).rejects.toThrow('a broker uses');
    await volume.close();
  });
});

it('a backup of a folder in use has what is in its journal', async () => {
  const [directory, backup] = [folderOfTest(), folderOfTest()];
  const volume = await open(directory);
  await volume.replace('a/id', bytesOf('id'), true);
  const file = await volume.open('a/log');
  for (const text of ['o', 'n', 'e']) await commit(file, text);
  const { manifest } = await createBackup(directory, backup);
  expect(existsSync(join(directory, JOURNAL_FOLDER))).toBe(true);
  await volume.close();
  expect(manifest.files.map(({ name }) => read(backup, DATA_FOLDER, name)).sort()).toEqual([
    'id',
    'one',
  ]);
});

it('a file is flushed for the journal after an append to it has failed', async () => {
  const directory = folderOfTest();
  const { fs, refuseNext, counts } = refusingFs();
  const volume = await open(directory, fs);
  const file = await volume.open('log');
  await commit(file, 'one');
  refuseNext('writev', 'ENOSPC');
  await expect(commit(file, 'x'.repeat(PAGE_BYTES))).rejects.toMatchObject({ kind: 'full' });
  counts.clear();
  await volume.close();
  expect([counts.get('fdatasync'), readdirSync(directory)]).toEqual([1, ['log']]);
});

/** The real file system, which passes for one of this type. */
function fsOfType(type: number) {
  const refusing = refusingFs();
  const statfs = (_: string, done: (error: null, found: object) => void): void =>
    done(null, { type, bsize: PAGE_BYTES });
  return { ...refusing, fs: { ...refusing.fs, statfs } as unknown as NodeFs };
}
const [EXT4, BTRFS] = [0xef53, 0x9123_683e];

it.each([
  ['ext4', EXT4, process.platform === 'linux' ? 'a' : 'abc'],
  ['Btrfs', BTRFS, 'abc'],
])('a file lags only where its last block needs no new space: %s', async (_, type, content) => {
  const directory = folderOfTest();
  const volume = await open(directory, fsOfType(type).fs);
  const file = await volume.open('log');
  for (const text of 'abc') await commit(file, text);
  const whileOpen = read(directory, 'log');
  await volume.close();
  expect([whileOpen, read(directory, 'log')]).toEqual([content, 'abc']);
});

it('an append that finds no space does not take the bytes that lag with it', async () => {
  const directory = folderOfTest();
  const { fs } = fsOfType(EXT4);
  const writev = (fd: number, chunks: Uint8Array[], at: number, done: (error: unknown) => void) =>
    chunks.some((chunk) => chunk[0] === 'x'.charCodeAt(0) && chunk.length === PAGE_BYTES + 1)
      ? done(Object.assign(new Error('ENOSPC'), { code: 'ENOSPC' }))
      : nodeFs.writev(fd, chunks, at, done);
  const volume = await open(directory, { ...fs, writev } as unknown as NodeFs);
  const file = await volume.open('log');
  for (const text of 'ab') await commit(file, text);
  await expect(commit(file, 'x'.repeat(PAGE_BYTES + 1))).rejects.toMatchObject({ kind: 'full' });
  await volume.close();
  expect([read(directory, 'log'), readdirSync(directory)]).toEqual(['ab', ['log']]);
});

it('grows its file ahead, so that most writes replace blocks', async () => {
  const directory = folderOfTest();
  const volume = await open(directory);
  const file = await volume.open('a/log');
  const sizes = new Set<number>();
  for (const text of ['one', 'two', 'three']) {
    await commit(file, text);
    const [name] = readdirSync(join(directory, JOURNAL_FOLDER));
    sizes.add(nodeFs.statSync(join(directory, JOURNAL_FOLDER, name!)).size);
  }
  await volume.close();
  expect(sizes.size).toBe(1);
});
