/**
 * Installs kazoo, a Python client for ZooKeeper, from PyPI into .cache/. Also installs kazoo's tests and the packages
 * that these tests need.
 */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../support/run.ts';
import { ROOT } from '../ensemble.ts';

export const KAZOO_VERSION = '2.11.0';
export const PYTHON = 'python3';
export const KAZOO_FOLDER = join(ROOT, '.cache', `kazoo-${KAZOO_VERSION}`);
const INSTALL_TIMEOUT_MS = 600_000;

/** Resolves to the environment in which `PYTHON` finds kazoo and the Python modules of this folder. */
export const installKazoo = async (): Promise<NodeJS.ProcessEnv> => {
  if (!existsSync(KAZOO_FOLDER)) await download(KAZOO_FOLDER);
  return {
    ...process.env,
    PYTHONPATH: `${KAZOO_FOLDER}:${join(ROOT, 'test/zookeeper/kazoo')}`,
    PYTHONDONTWRITEBYTECODE: '1',
  };
};

const download = async (folder: string): Promise<void> => {
  const part = `${folder}.${process.pid}.part`;
  // pip builds kazoo from its source archive, which contains the tests.
  const wanted = ['--no-binary', 'kazoo', `kazoo[test,sasl]==${KAZOO_VERSION}`];
  try {
    const args = ['-m', 'pip', 'install', '--quiet', '--target', part, ...wanted];
    const { code, stderr } = await run(PYTHON, args, { timeoutMs: INSTALL_TIMEOUT_MS });
    if (code !== 0)
      throw new Error(`kazoo could not be installed. It needs pip and a C compiler.\n${stderr}`);
    // Another run may have installed it at the same time.
    if (!existsSync(folder)) renameSync(part, folder);
  } finally {
    rmSync(part, { recursive: true, force: true });
  }
};
