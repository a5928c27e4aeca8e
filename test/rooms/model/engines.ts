/** The table of the store's engines. Each entry is called in a test, and cleans up behind it. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { openSqliteEngine } from '@odradek/node/rooms-engine';
import { silentLogger } from '@odradek/ports';
import { crc32cJs } from '@odradek/protocol';
import { inMemory, type NewStorage } from '@odradek/simulator/testing/rooms';
import { openDurableObjectVolume } from '@odradek/storage/durable-object';
import { expect, onTestFinished } from 'vitest';
import { openObjectEngine } from '../../../packages/edge/src/store-engine.ts';
import { createTestStorage } from '../../../packages/storage/src/durable-object/sql-js.testing.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

export const ENGINES: Readonly<Record<string, () => Promise<NewStorage>>> = {
  memory: async () => inMemory,
  async node() {
    const folder = await temporaryFolder();
    onTestFinished(async () => folder[Symbol.asyncDispose]());
    // The engine warns if it drops a file, or falls back to memory.
    const logger = { ...silentLogger, warn: (message: string) => expect.unreachable(message) };
    let count = 0;
    return () => {
      const directory = join(folder.path, `${++count}`);
      return async () => {
        await mkdir(directory, { recursive: true });
        return openSqliteEngine({ directory, crc32c: crc32cJs, logger });
      };
    };
  },
  edge: async () => () => {
    const storage = createTestStorage();
    onTestFinished(async () => (await storage).close());
    return async () => {
      await openDurableObjectVolume(await storage).close();
      return openObjectEngine(await storage, Infinity);
    };
  },
};
