/**
 * Tests the errors that the `odradek` command reports when a broker or a cluster cannot start because of a problem in
 * its configuration or environment, such as a port that is in use.
 */
import { symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { freePort, freePortsInARow } from '../support/free-port.ts';
import { run } from '../support/run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const odradek = (args: readonly string[], options: Parameters<typeof run>[2] = {}) =>
  run(process.execPath, [COMMAND, ...args], options);

it('a cluster does not start when one of its ports is in use', async () => {
  // The brokers that have started connect to this port. The test closes these connections, because an open connection
  // would keep its server from closing.
  const taken = createServer((socket) => socket.destroy());
  const port = (await freePortsInARow(3)) + 1;
  await new Promise<void>((resolve) => taken.listen(port, '127.0.0.1', resolve));
  const ports = ['--port', String(await freePort()), '--http-port', String(port - 1)];
  const { code, stderr } = await odradek(['up', '--brokers', '3', '--memory', ...ports]);
  expect(code).toBe(1);
  expect(stderr).toContain(`127.0.0.1:${port} is in use`);
  await new Promise((resolve) => taken.close(resolve));
});

it('a broker reports that controller.quorum.voters names a port for clients', async () => {
  const voters = 'controller.quorum.voters=1@127.0.0.1:9092,2@127.0.0.1:9093,3@127.0.0.1:9094';
  const { code, stderr } = await odradek(['up', '--memory', '--set', voters]);
  expect(code).not.toBe(0);
  expect(stderr).toContain('brokers connect to each other through their WS listeners');
});

it('a broker reports which other voters it cannot reach while it waits for a majority', async () => {
  await using folder = await temporaryFolder();
  const [httpPort, other, third] = [await freePort(), await freePort(), await freePort()];
  const voters = `1@127.0.0.1:${httpPort},2@127.0.0.1:${other},3@127.0.0.1:${third}`;
  await using broker = BrokerProcess.spawn({
    dataDirectory: folder.path,
    httpPort,
    config: { 'controller.quorum.voters': voters },
  });
  await until(() => broker.stderr.includes('waits for a majority'));
  const line = broker.log.find(({ msg }) => msg.startsWith('this broker waits for a majority'));
  expect(line?.msg).toMatch(new RegExp(`127.0.0.1:${other} \\(node 2\\): .*ECONNREFUSED`));
});

it('a broker reports that its data folder is behind a broken symbolic link', async () => {
  await using folder = await temporaryFolder();
  symlinkSync(join(folder.path, 'missing'), join(folder.path, 'link'));
  for (const path of ['link', 'link/data', 'link/a/b']) {
    const { code, stderr } = await odradek(['up', '--data-dir', join(folder.path, path)]);
    expect([path, code]).toEqual([path, 1]);
    expect(stderr).toContain('is a link to a folder that does not exist');
  }
});

it('a broker reads the KAFKA_ variables of container images, and accepts controlled.shutdown.enable=false without a warning', async () => {
  await using folder = await temporaryFolder();
  const { stderr } = await run(
    'timeout',
    ['-s', 'TERM', '5', process.execPath, COMMAND, 'up', '--data-dir', folder.path, '--port', '0'],
    {
      env: {
        ...process.env,
        KAFKA_CFG_CONTROLLED_SHUTDOWN_ENABLE: 'false',
        KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0',
        KAFKA_NODE_ID: '7',
        KAFKA_NUM_IO_THREADS: '8',
      },
    },
  );
  expect(stderr).toContain('num.io.threads has no effect');
  expect(stderr).not.toContain('controlled.shutdown');
});
