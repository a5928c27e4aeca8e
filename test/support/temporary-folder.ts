/**
 * Creates a temporary folder for a test. With `await using`, the folder is removed at the end of the enclosing block.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface TemporaryFolder extends AsyncDisposable {
  readonly path: string;
}

/** This folder is in memory, if the machine has it. Use it for tests that do not depend on a real disk. */
const MEMORY = '/dev/shm';

export const temporaryFolder = async ({ isInMemory = false } = {}): Promise<TemporaryFolder> => {
  const parent = isInMemory && existsSync(MEMORY) ? MEMORY : tmpdir();
  const path = await mkdtemp(join(parent, 'odradek-test-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
};
