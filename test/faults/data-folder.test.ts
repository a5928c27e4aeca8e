/** Tests that a broker exits with a clear message if its data folder or its port is already in use. */
import { mkdir, readFile, utimes, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { batchOf, valuesIn } from '../support/batches.ts';
import {
  BrokerDidNotStart,
  BrokerProcess,
  type BrokerProcessOptions,
} from '../support/broker-process.ts';
import { ProbeClient } from '../support/probe-client.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { createTopic, fetchOnce, produce } from '../support/steps.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { WireClient } from '../support/wire-client.ts';
import { needsLinux, UNSHARE } from '../support/systems.ts';

const NO_WAIT = { 'odradek.handover.timeout.ms': '0' };
/** Runs a command in a PID namespace of its own, as a container does. */
const OTHER_CONTAINER = [...UNSHARE, '--pid', '--fork', '--mount-proc', '--kill-child'];

/**
 * Runs a command that cannot start. Returns its exit code and its output. The code is 1, or 2 if the arguments or the
 * configuration are wrong.
 */
const startFailure = async (
  options: BrokerProcessOptions,
): Promise<{ readonly code: number | null; readonly output: string }> => {
  try {
    await using unexpected = await BrokerProcess.start(options);
    throw new Error(`it started on ${unexpected.bootstrap}`);
  } catch (error) {
    if (!(error instanceof BrokerDidNotStart)) throw error;
    return { code: error.exit.code, output: error.stderr };
  }
};

describe('a data folder', () => {
  it('in use refuses a second broker, with the folder and the process id of the first one', async () => {
    await using folder = await temporaryFolder();
    await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
    await using probe = await ProbeClient.start(broker.kafka);
    const { code, output } = await startFailure({ dataDirectory: folder.path, config: NO_WAIT });
    expect(code).toBe(1);
    expect(output).toContain(folder.path);
    expect(output).toContain(String(broker.pid));
    expect(Number(await readFile(join(folder.path, 'odradek.pid'), 'utf8'))).toBe(broker.pid);
    await probe.stop();
  });

  it('in use refuses a second broker in the same process', async () => {
    await using folder = await temporaryFolder();
    const broker = await startInProcess({ dataDirectory: folder.path });
    await expect(startInProcess({ dataDirectory: folder.path })).rejects.toThrow(
      String(process.pid),
    );
    const client = await WireClient.connect(broker.addresses.kafka!);
    await createTopic(client, 'words');
    client.close();
    await broker.stop();
  });

  it('in use refuses a broker of another container, also if both have process id 1, until the first one is killed', async () => {
    needsLinux('unshare');
    await using folder = await temporaryFolder();
    const options = { dataDirectory: folder.path, within: OTHER_CONTAINER };
    const first = await BrokerProcess.start(options);
    const client = await WireClient.connect(first.kafka);
    await createTopic(client, 'words');
    const { code, output } = await startFailure({ ...options, config: NO_WAIT });
    expect(code).toBe(1);
    expect(output).toMatch(/in use by process 1 of another container or machine \(.+\)/);
    expect((await produce(client, 'words', 0, batchOf('a'))).errorCode).toBe(ErrorCode.NONE);
    await first.kill('SIGKILL');
    await using second = await BrokerProcess.start(options);
    const again = await WireClient.connect(second.kafka);
    expect(valuesIn((await fetchOnce(again, 'words', 0, 0)).records)).toEqual(['a']);
    again.close();
  });

  it('of a killed broker can be used again, also if another process has its process id now', async () => {
    await using folder = await temporaryFolder();
    const first = await BrokerProcess.start({ dataDirectory: folder.path });
    const client = await WireClient.connect(first.kafka);
    await createTopic(client, 'words');
    expect((await produce(client, 'words', 0, batchOf('a'))).errorCode).toBe(ErrorCode.NONE);
    await first.kill('SIGKILL');
    // The lock file names the process id of this test. But this process started after the lock file was written, so it
    // cannot be the killed broker.
    const lock = join(folder.path, 'odradek.pid');
    await writeFile(lock, `${process.pid}\n`);
    const longAgo = new Date(Date.now() - process.uptime() * 1_000 - 60_000);
    await utimes(lock, longAgo, longAgo);
    await using second = await BrokerProcess.start({ dataDirectory: folder.path });
    const again = await WireClient.connect(second.kafka);
    expect(valuesIn((await fetchOnce(again, 'words', 0, 0)).records)).toEqual(['a']);
    again.close();
  });

  it('of another node is refused with both node ids, and stays unchanged', async () => {
    await using folder = await temporaryFolder();
    const owner = await BrokerProcess.start({
      dataDirectory: folder.path,
      flags: ['--node-id', '7'],
    });
    await owner.kill('SIGTERM');
    const { code, output } = await startFailure({
      dataDirectory: folder.path,
      flags: ['--node-id', '8'],
    });
    expect(code).toBe(1);
    expect(output).toMatch(/belongs to broker 7, and this is broker 8/);
    await using again = await BrokerProcess.start({
      dataDirectory: folder.path,
      flags: ['--node-id', '7'],
    });
    expect(again.log.map((it) => it.msg)).not.toContain('scanned the log after an unclean stop');
  });

  it('that is a file is refused with its path', async () => {
    await using folder = await temporaryFolder();
    const path = join(folder.path, 'data');
    await writeFile(path, 'not a folder');
    const { code, output } = await startFailure({ dataDirectory: path });
    expect(code).toBe(1);
    expect(output).toContain(path);
  });

  it('with a directory in place of a file is refused with the name of the file', async () => {
    await using folder = await temporaryFolder();
    await mkdir(join(folder.path, 'meta.properties'));
    const { code, output } = await startFailure({ dataDirectory: folder.path });
    expect(code).toBe(1);
    expect(output).toContain('meta.properties');
  });
});

describe('a port', () => {
  it.each([
    ['--port', (port: number): Partial<BrokerProcessOptions> => ({ port })],
    ['--http-port', (port: number): Partial<BrokerProcessOptions> => ({ httpPort: port })],
  ])('in use is reported with the flag that changes it (%s)', async (flag, optionsFor) => {
    await using folder = await temporaryFolder();
    const server = createServer();
    const port = await new Promise<number>((resolve) =>
      server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port)),
    );
    const { code, output } = await startFailure({
      dataDirectory: folder.path,
      ...optionsFor(port),
    });
    expect(code).toBe(1);
    expect(output).toContain(String(port));
    expect(output).toContain(flag);
    server.close();
    // After the failed start, a broker can start with the same folder.
    await using broker = await BrokerProcess.start({ dataDirectory: folder.path });
    expect(broker.bootstrap).toMatch(/^127\.0\.0\.1:\d+$/);
  });
});

it('a broker reports all invalid configuration keys before it creates any file', async () => {
  await using folder = await temporaryFolder();
  const path = join(folder.path, 'data');
  const { code, output } = await startFailure({
    dataDirectory: path,
    config: { 'log.retention.msec': '5', 'log.segment.bytes': 'many' },
  });
  expect(code).toBe(2);
  expect(output).toContain('log.retention.msec');
  expect(output).toContain('log.segment.bytes');
  await expect(readFile(join(path, 'meta.properties'))).rejects.toThrow('ENOENT');
});
