/** Tests a broker that is busy enough to use its journal (docs/internals/log.md), with a power loss and with a failing disk. */
import { existsSync } from 'node:fs';
import { cp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { batchOf, valuesIn } from '../support/batches.ts';
import { FailingFs } from '../support/failing-fs.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { createTopic, fetchOnce, produce } from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { WireClient } from '../support/wire-client.ts';

const JOURNAL = '~replace-journal';

/** The journal begins with the first write, and stays however slow the machine is. */
async function start(dataDirectory: string, config: Readonly<Record<string, string>> = {}) {
  const [disk, logger] = [new FailingFs(), logRecorder()];
  const limits = { writesPerSecondMin: 1, quietMs: 3_600_000 };
  const broker = await startInProcess({
    dataDirectory,
    logger,
    config,
    openVolume: (directory, journal) =>
      disk.openVolume(directory, journal && { ...journal, limits }),
  });
  const client = await WireClient.connect(broker.addresses.kafka!);
  const write = async (value: string): Promise<void> =>
    expect((await produce(client, 'words', 0, batchOf(value))).errorCode).toBe(ErrorCode.NONE);
  const read = async (from = 0) => valuesIn((await fetchOnce(client, 'words', 0, from)).records);
  const stop = (): Promise<void> => broker.stop().catch(() => {});
  return { broker, client, disk, logger, write, read, [Symbol.asyncDispose]: stop };
}

it('a partition whose folder has never reached the disk is there after a power loss', async () => {
  await using folder = await temporaryFolder();
  const [data, copy] = [join(folder.path, 'data'), join(folder.path, 'copy')];
  await using run = await start(data);
  await createTopic(run.client, 'words');
  for (const value of ['one', 'two']) await run.write(value);
  const isCopied = (path: string): boolean => !/(odradek\.pid|~owner|~replace-\d+)$/.test(path);
  await cp(data, copy, { recursive: true, filter: isCopied });
  await rm(join(copy, 'words-0'), { recursive: true });
  await run.broker.stop();
  expect(
    (await readdir(data)).filter((name) => name.startsWith('~') && name !== '~derived'),
  ).toEqual([]);

  await using again = await start(copy, { 'odradek.log.journal.enable': 'false' });
  expect(await again.read()).toEqual(['one', 'two']);
  await again.write('three');
  await again.write('four');
  expect(await again.read(2)).toEqual(['three', 'four']);
  expect(existsSync(join(copy, JOURNAL))).toBe(false);
});

it('a broker goes on without its journal if that cannot be written', async () => {
  await using folder = await temporaryFolder();
  await using run = await start(folder.path);
  await createTopic(run.client, 'words');
  await run.write('one');
  run.disk.fail('writev', /~replace-journal/, 'EIO');
  await run.write('two');
  expect(run.logger.problems).toMatch(/the journal cannot be written.*EIO/);
  await expect.poll(() => existsSync(join(folder.path, JOURNAL))).toBe(false);
  expect(await run.read()).toEqual(['one', 'two']);
});

it('a broker stops if acknowledged records cannot be flushed, and its next start writes them again', async () => {
  await using folder = await temporaryFolder();
  await using run = await start(folder.path);
  await createTopic(run.client, 'words');
  await run.write('one');
  run.disk.fail('fdatasync', /words-0\/.*\.log$/, 'EIO', 1);
  // This makes the broker flush its logs.
  run.disk.fail('writev', /~replace-journal/, 'EIO');
  await createTopic(run.client, 'other').catch(() => {});
  await expect(run.broker.stopped).rejects.toThrow(/words-0.*could not be flushed.*EIO/);
  // The kernel may drop what it could not write.
  await rm(join(folder.path, 'words-0/00000000000000000000.log'));

  await using again = await start(folder.path);
  expect(await again.read()).toEqual(['one']);
});
