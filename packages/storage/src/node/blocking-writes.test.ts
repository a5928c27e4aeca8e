import * as nodeFs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { IdleWrites } from './idle-writes.ts';
import { createIo } from './io.ts';
import { NodeJournalFiles } from './journal-files.ts';

const FILE = '1-00000000-0';

const systemError = (code: string): Error => Object.assign(new Error(code), { code });

/** Writes a page of ones, and then a page of twos with this blocking call. Resolves to the second page of the file. */
async function writeWith(writevSync: () => number): Promise<Uint8Array> {
  const root = nodeFs.mkdtempSync(join(tmpdir(), 'odradek-journal-'));
  const fs = {
    ...nodeFs,
    writevSync,
    // The journal blocks only on a file with O_DIRECT, which a temporary folder may refuse.
    open: ((path: string, flags: string | number, mode: number, done: () => void) => {
      const { O_DIRECT } = nodeFs.constants;
      nodeFs.open(path, typeof flags === 'number' ? flags & ~O_DIRECT : flags, mode, done);
    }) as typeof nodeFs.open,
  };
  const files = new NodeJournalFiles(createIo(fs), root, () => undefined);
  const begin = vi.spyOn(IdleWrites.prototype, 'begin').mockReturnValue(true);
  onTestFinished(async () => {
    begin.mockRestore();
    await files.close();
    nodeFs.rmSync(root, { recursive: true });
  });
  const { pageBytes } = files;
  await files.write(FILE, 0, new Uint8Array(pageBytes).fill(1));
  await files.write(FILE, pageBytes, new Uint8Array(pageBytes).fill(2));
  return (await files.read(FILE)).subarray(pageBytes, 2 * pageBytes);
}

const failing = (code: string) => (): number => {
  throw systemError(code);
};

describe('a blocking write to the journal', () => {
  it.each([
    ['short', () => 0],
    ['interrupted', failing('EINTR')],
  ])('is repeated if it is %s', async (_, writevSync) => {
    expect(new Set(await writeWith(writevSync))).toEqual(new Set([2]));
  });

  it('is not repeated after an error of the disk', async () => {
    const outcome = await writeWith(failing('EIO')).then(
      () => 'written',
      () => 'failed',
    );
    // Only Linux has blocking writes.
    expect(outcome).toBe(process.platform === 'linux' ? 'failed' : 'written');
  });
});
