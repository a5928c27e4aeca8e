/** Opens the failure that stands for a handler's missed writes (missed-writes/make.mjs). */
import { expect, it } from 'vitest';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { appOf } from './missed-writes/app.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

// The handler's progress in the second has `sinceMs`.
it.each(['95d482fd', 'f5ad1543'])(
  'a handler of %s goes on, and lists its missed writes',
  async (commit) => {
    await using folder = await temporaryFolder();
    await unpack(await storedData<StoredFiles>(`missed-writes-${commit}`), folder.path);
    const handled: unknown[] = [];
    const app = appOf(({ value }) => void handled.push(value));
    await using broker = await startBroker({ app, port: 0, dataDir: folder.path });
    await broker.room('team').publish('notes', { value: 'new' });
    await expect.poll(() => handled).toEqual(['new']);
    const failures = broker.failures('mail');
    const listed = await failures.list();
    expect(listed).toMatchObject([{ room: '', error: expect.stringContaining('retention') }]);
    await expect(failures.retry(listed[0]!.id)).rejects.toThrow('discard it');
    expect(await failures.discard(listed[0]!.id)).toBe(true);
    expect(await failures.list()).toEqual([]);
  },
);
