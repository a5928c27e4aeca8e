/** Tests a data folder with the habits of macOS and Windows, which a wrapper around the real file system imitates. */
import { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, sep } from 'node:path';
import type { Volume } from '@odradek/ports';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { openNodeVolume } from './index.ts';
import { createIo, type NodeFs } from './io.ts';
import { refusingFs } from './refusing-fs.testing.ts';

const text = (value: string): Uint8Array => Uint8Array.from(Buffer.from(value));

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'odradek-systems-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** Finds the entries of `directory` whatever their case is. */
function ignoringCase(): NodeFs {
  const existing = (path: unknown): unknown => {
    if (typeof path !== 'string' || !path.startsWith(`${directory}${sep}`)) return path;
    const [first = '', ...rest] = relative(directory, path).split(sep);
    const found = readdirSync(directory).find((it) => it.toLowerCase() === first.toLowerCase());
    return join(directory, found ?? first, ...rest);
  };
  return Object.fromEntries(
    Object.entries(refusingFs().fs).map(([name, call]) => [
      name,
      (...args: unknown[]) => (call as (...all: unknown[]) => void)(...args.map(existing)),
    ]),
  ) as unknown as NodeFs;
}

async function open(fs?: NodeFs): Promise<Volume> {
  const volume = await openNodeVolume({ directory, ...(fs && { fs }) });
  onTestFinished(() => volume.close());
  return volume;
}

async function expectKeptApart(volume: Volume): Promise<void> {
  const refusal = { kind: 'invalid', message: expect.stringContaining('Orders-0 and orders-0') };
  await expect(volume.replace('Orders-0/id', text('other'))).rejects.toMatchObject(refusal);
  await expect(volume.open('Orders-0/id')).rejects.toMatchObject(refusal);
  expect(await volume.list('Orders-0/')).toEqual([]);
  expect(await volume.readSmall('Orders-0/id')).toBeUndefined();
  await volume.remove('Orders-0/id');
  expect(await volume.readSmall('orders-0/id')).toEqual(text('first'));
}

describe('on a disk that ignores case', () => {
  it('a folder belongs to its first spelling, also after a restart, until it is removed', async () => {
    const first = await open(ignoringCase());
    expect(first.traits.ignoresCase).toBe(true);
    const writes = await Promise.allSettled([
      first.replace('orders-0/id', text('first')),
      first.replace('Orders-0/id', text('other')),
    ]);
    expect(writes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
    await first.close();

    const second = await open(ignoringCase());
    await expectKeptApart(second);
    await second.remove('orders-0/id');
    await second.replace('Orders-0/id', text('other'));
    expect(await second.list('')).toEqual([{ name: 'Orders-0/id', sizeBytes: 5 }]);
  });
});

it('two spellings are two folders on a disk that knows case, unless a link joins them', async (context) => {
  context.skip(process.platform !== 'linux', 'needs Linux: a disk that knows case');
  const volume = await open();
  expect(volume.traits.ignoresCase).toBeUndefined();
  await volume.replace('orders-0/id', text('first'));
  await volume.replace('ORDERS-0/id', text('second'));
  expect(await volume.readSmall('ORDERS-0/id')).toEqual(text('second'));
  symlinkSync('orders-0', join(directory, 'Orders-0'));
  await expectKeptApart(volume);
});

describe('a file that another program holds open', () => {
  beforeEach(() => writeFileSync(join(directory, 'a'), ''));

  const noPause = async (): Promise<void> => {};
  const outcomeOf = (call: Promise<void>): Promise<string | undefined> =>
    call.then(
      () => 'done',
      (error: NodeJS.ErrnoException) => error.code,
    );

  it.each(['EPERM', 'EBUSY', 'EACCES'])(
    'is renamed and removed on Windows after %s',
    async (code) => {
      const disk = refusingFs();
      const io = createIo(disk.fs, 'win32', noPause);
      disk.refuseNext('rename', code, 0, 5);
      expect(await outcomeOf(io.rename(join(directory, 'a'), join(directory, 'b')))).toBe('done');
      disk.refuseNext('unlink', code, 0, 5);
      expect(await outcomeOf(io.unlink(join(directory, 'b')))).toBe('done');
      expect(readdirSync(directory)).toEqual([]);
    },
  );

  it.each([
    ['win32', 1_000],
    ['linux', 1],
  ] as const)('causes an error on %s after %i refusals', async (platform, times) => {
    const disk = refusingFs();
    disk.refuseNext('rename', 'EPERM', 0, times);
    const renamed = createIo(disk.fs, platform, noPause).rename(
      join(directory, 'a'),
      join(directory, 'b'),
    );
    expect(await outcomeOf(renamed)).toBe('EPERM');
    expect(existsSync(join(directory, 'a'))).toBe(true);
  });
});
