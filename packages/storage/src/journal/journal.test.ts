import type { Volume } from '@odradek/ports';
import { describe, expect, it } from 'vitest';
import { SECTOR_BYTES } from '../memory/memory-file-state.ts';
import { MEMORY_JOURNAL } from './index.ts';
import { Machine, QUIET_MS, bytesOf, commit, settled, textOf } from './machine.testing.ts';

/** Cuts the power so that all unflushed bytes are lost, and returns the contents of the files. */
async function afterPowerLoss(machine: Machine, ...names: string[]) {
  machine.disk.crash('lost');
  const volume = await machine.start();
  return Promise.all(names.map(async (name) => textOf(await volume.readSmall(name))));
}

const withRecord = async (volume: Volume, name: string, text: string) => {
  const file = await volume.open(name);
  await commit(file, text);
  return file;
};

describe('the journal', () => {
  it('makes the writes to many files durable without a flush of any of them', async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    const names = Array.from({ length: 50 }, (_, i) => `${i}/log`);
    await Promise.all(names.map((name) => volume.replace(`${name}.id`, bytesOf(name), true)));
    await Promise.all(names.map((name) => withRecord(volume, name, name)));
    expect(machine.disk.counters).toMatchObject({ syncs: 0, replaces: 1 });
    const all = [...names, ...names.map((name) => `${name}.id`)];
    expect(await afterPowerLoss(machine, ...all)).toEqual([...names, ...names]);
    expect(machine.journal.files.size).toBe(0);
  });

  it('does not end a sync before its own write is durable', async () => {
    const machine = new Machine();
    const file = await (await machine.serve()).open('log');
    const release = machine.disk.hold('sync', MEMORY_JOURNAL);
    let isSynced = false;
    const committed = commit(file, 'a').then(() => (isSynced = true));
    await settled();
    expect(isSynced).toBe(false);
    release();
    await committed;
  });

  it('begins only when writes are frequent', async () => {
    const machine = new Machine();
    const file = await (await machine.serve({ writesPerSecondMin: 3 })).open('log');
    for (let i = 0; i < 10; i++) {
      await commit(file, 'rare');
      machine.clock.advance(600);
    }
    expect([machine.journal.files.size, machine.clock.pendingTimers]).toEqual([0, 0]);
    for (let i = 0; i < 3; i++) await commit(file, 'frequent');
    expect(machine.journalText).toContain('frequent');
  });

  it('goes away when the writes cease, and leaves no timer', async () => {
    const machine = new Machine();
    await withRecord(await machine.serve(), 'log', 'kept');
    machine.clock.advance(2 * QUIET_MS);
    await settled();
    expect([machine.journal.files.size, machine.clock.pendingTimers]).toEqual([0, 0]);
    expect(await afterPowerLoss(machine, 'log')).toEqual(['kept']);
  });

  it('goes away when the volume is closed', async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    await withRecord(volume, 'log', 'kept');
    await volume.replace('id', bytesOf('too'), true);
    await volume.close();
    expect([machine.journal.files.size, machine.clock.pendingTimers]).toEqual([0, 0]);
    expect(await afterPowerLoss(machine, 'log', 'id')).toEqual(['kept', 'too']);
  });

  it('keeps its size, and overwrites nothing that a slow file has not flushed', async () => {
    const machine = new Machine();
    const volume = await machine.serve({ lapBytes: 2_048 });
    const release = machine.disk.hold('sync', 'slow');
    await withRecord(volume, 'slow', 'only in the journal');
    const busy = await volume.open('busy');
    for (let i = 0; i < 40; i++) await commit(busy, 'a');
    expect(machine.journalText).toContain('only in the journal');
    release();
    for (let i = 0; i < 40; i++) await commit(busy, 'b');
    expect(machine.journalText).not.toContain('only in the journal');
    expect(machine.journalText).toHaveLength(2 * 2_048);
    expect(await afterPowerLoss(machine, 'slow', 'busy')).toEqual([
      'only in the journal',
      'a'.repeat(40) + 'b'.repeat(40),
    ]);
  });

  it.each(['truncate', 'remove', 'replace'] as const)(
    'keeps no bytes that a %s has erased',
    async (call) => {
      const machine = new Machine();
      const volume = await machine.serve();
      const other = await withRecord(volume, 'other', 'a');
      const file = await withRecord(volume, 'log', `${'-'.repeat(100)}secret`);
      await commit(file, `${'-'.repeat(100)}secret`);
      expect(machine.journalText).toContain('secret');
      if (call === 'truncate') await Promise.all([file.truncate(0), file.sync()]);
      else await file.close();
      if (call === 'remove') await volume.remove('log');
      if (call === 'replace') await volume.replace('log', bytesOf(''));
      for (const text of 'bcd') await commit(other, text);
      expect(machine.journalText).toContain('other');
      expect(machine.journalText).not.toContain('secret');
      expect(await afterPowerLoss(machine, 'other', 'log')).toEqual([
        'abcd',
        call === 'remove' ? undefined : '',
      ]);
    },
  );
});

describe('a file that lags behind the journal', () => {
  const lagging = async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    const file = await withRecord(volume, 'log', 'a');
    await commit(file, 'b');
    expect(machine.disk.files.get('log')!.sizeBytes).toBe(1);
    return { machine, volume, file };
  };

  it('is written twice for each block, however small the commits are', async () => {
    const { machine, file } = await lagging();
    const before = machine.disk.counters.appends;
    for (let i = 0; i < 4 * (SECTOR_BYTES / 16); i++) await commit(file, 'x'.repeat(16));
    expect(machine.disk.counters.appends - before).toBe(2 * 4);
  });

  it('has its bytes for every reader', async () => {
    const { volume, file } = await lagging();
    expect(file.sizeBytes).toBe(2);
    expect(await volume.list('log')).toEqual([{ name: 'log', sizeBytes: 2 }]);
    expect(textOf(await volume.readSmall('log'))).toBe('ab');
    await commit(file, 'c');
    const reading = file.read(1, 2);
    await file.close();
    expect(textOf(await reading)).toBe('bc');
  });

  it('has its bytes after a kill', async () => {
    const { machine } = await lagging();
    machine.disk.kill();
    expect(textOf(await (await machine.start()).readSmall('log'))).toBe('ab');
  });

  it('catches up before the journal goes away', async () => {
    const { machine } = await lagging();
    machine.clock.advance(2 * QUIET_MS);
    await settled();
    expect(machine.journal.files.size).toBe(0);
    expect(await afterPowerLoss(machine, 'log')).toEqual(['ab']);
  });

  it('ends the journal, and keeps it, if the disk refuses its bytes', async () => {
    const { machine, volume, file } = await lagging();
    machine.disk.failNext('append', 'failed');
    await expect(commit(file, 'x'.repeat(SECTOR_BYTES))).rejects.toMatchObject({ kind: 'failed' });
    expect(machine.failures).toMatchObject([{ kind: 'failed', file: 'log' }]);
    await expect(file.read(0, 2)).rejects.toBe(machine.failures[0]);
    await expect(volume.close()).rejects.toBe(machine.failures[0]);
    expect(await afterPowerLoss(machine, 'log')).toEqual(['ab']);
  });
});

describe('a failure', () => {
  it.each(['full', 'failed'] as const)(
    'of a write to the journal (%s) is made up for by a flush of the file',
    async (kind) => {
      const machine = new Machine();
      const file = await withRecord(await machine.serve({ pauseMs: 1_000 }), 'log', 'a');
      machine.disk.failNext('sync', kind, 0, MEMORY_JOURNAL);
      await commit(file, 'b');
      await settled();
      await commit(file, 'c');
      expect([machine.journal.files.size, machine.warnings.length]).toEqual([0, 1]);
      machine.clock.advance(1_000);
      await commit(file, 'd');
      expect(machine.journal.files.size).toBe(1);
      expect(await afterPowerLoss(machine, 'log')).toEqual(['abcd']);
    },
  );

  it('of an append fails the sync, and a full disk does not keep files from being removed', async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    const [file, old] = [
      await withRecord(volume, 'log', 'a'),
      await withRecord(volume, 'old', 'x'),
    ];
    machine.disk.capacityBytes = machine.disk.usedBytes;
    await commit(file, ' in its block');
    await expect(file.append([new Uint8Array(SECTOR_BYTES)], true)).rejects.toMatchObject({
      kind: 'full',
    });
    await expect(file.sync()).rejects.toMatchObject({ kind: 'full' });
    await old.close();
    await volume.remove('old');
    expect(machine.failures).toEqual([]);
    expect(await afterPowerLoss(machine, 'log')).toEqual(['a in its block']);
  });

  it('of a replace leaves the old bytes, also after a replay', async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    await volume.replace('id', bytesOf('old'));
    machine.disk.failNext('append', 'full');
    await expect(volume.replace('id', bytesOf('new'), true)).rejects.toMatchObject({
      kind: 'full',
    });
    expect(await afterPowerLoss(machine, 'id')).toEqual(['old']);
  });

  it('of the later flush of a file is reported, and the journal stays for the next start', async () => {
    const machine = new Machine();
    const volume = await machine.serve();
    const file = await withRecord(volume, 'log', 'acknowledged');
    machine.disk.failNext('sync', 'failed', 0, 'log');
    machine.clock.advance(2 * QUIET_MS);
    await settled();
    expect(machine.failures).toMatchObject([{ kind: 'failed', file: 'log' }]);
    await expect(file.truncate(0)).rejects.toBe(machine.failures[0]);
    await expect(file.append([bytesOf('behind')])).rejects.toBe(machine.failures[0]);
    await expect(volume.close()).rejects.toBe(machine.failures[0]);
    expect(machine.clock.pendingTimers).toBe(0);
    expect(await afterPowerLoss(machine, 'log')).toEqual(['acknowledged']);
  });

  it.each(['log', 'id'])(
    'that the kernel has forgotten since %s was closed is noticed',
    async (name) => {
      const machine = new Machine();
      const volume = await machine.serve();
      await volume.replace('id', bytesOf('kept'), true);
      await (await withRecord(volume, 'log', 'ke')).close();
      await (await withRecord(volume, 'log', 'pt')).close();
      expect(machine.disk.counters.syncs).toBe(0);
      machine.disk.corrupt(name, 1, 1);
      await expect(volume.close()).rejects.toThrow('does not have the bytes that were written');
      expect(await afterPowerLoss(machine, name)).toEqual(['kept']);
    },
  );

  it('to begin that flush, for lack of file handles, is repeated', async () => {
    const machine = new Machine();
    await withRecord(await machine.serve(), 'log', 'a');
    machine.disk.failNext('sync', 'full', 0, 'log');
    for (const files of [1, 1, 0]) {
      machine.clock.advance(QUIET_MS);
      await settled();
      expect(machine.journal.files.size).toBe(files);
    }
    expect([machine.failures.length, machine.warnings.length]).toEqual([0, 1]);
  });
});

describe('a replay', () => {
  const withThreeBlocks = async () => {
    const machine = new Machine();
    const file = await (await machine.serve()).open('log');
    for (const text of 'abc') await commit(file, text);
    return { machine, stored: [...machine.journal.files.values()][0]! };
  };

  it('ignores a torn last block', async () => {
    const { machine, stored } = await withThreeBlocks();
    stored[1_024 + 20]! ^= 1;
    expect(await afterPowerLoss(machine, 'log')).toEqual(['ab']);
  });

  it.each([0, 512])('refuses a journal with damage at byte %i, and keeps it', async (position) => {
    const { machine, stored } = await withThreeBlocks();
    stored[position + 20]! ^= 1;
    await expect(afterPowerLoss(machine)).rejects.toThrow(`is damaged at byte ${position}.`);
    expect(machine.journal.files.size).toBe(1);
  });

  it('refuses a journal of another format', async () => {
    const machine = new Machine();
    machine.journal.files.set('2-00000000-0', new Uint8Array(0));
    await expect(machine.start()).rejects.toThrow('not a journal that this version can read');
  });

  it('does not take the blocks of another journal for its own', async () => {
    const { machine, stored } = await withThreeBlocks();
    const other = new Machine(2);
    await withRecord(await other.serve(), 'own', 'x');
    const [[name, own]] = [...other.journal.files] as [[string, Uint8Array]];
    expect([...machine.journal.files.keys()]).not.toContain(name);
    stored.set(own);
    other.journal.files.set(name, stored);
    expect(await afterPowerLoss(other, 'own', 'log')).toEqual(['x', undefined]);
  });
});
