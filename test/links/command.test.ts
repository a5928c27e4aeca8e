/**
 * Tests the command `odradek link` by running it in a separate process. The command manages links, which copy topics
 * from other clusters.
 */
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { plainUsers } from '../support/plain-users.ts';
import { run } from '../support/run.ts';
import { until } from '../support/until.ts';
import { atEnd, broker, busOf, endAfterEach, linkIn } from './tools.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));

endAfterEach();

it('odradek link creates, lists, describes, promotes and deletes links', async () => {
  const source = await broker({ memory: true });
  const local = await broker({ memory: true });
  const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
  const odradek = async (...args: string[]) => {
    const { code, stdout, stderr } = await run(process.execPath, [COMMAND, 'link', ...args], {
      env: {
        ...process.env,
        ODRADEK_BROKERS: local.bootstrap,
        XDG_CONFIG_HOME: local.dataDirectory,
      },
    });
    return { code, out: stdout.toString(), err: stderr };
  };
  expect((await odradek('list')).err).toContain('no links');
  await there.admin.createTopic({ name: 'orders' });
  await there.send('orders', { value: 'one' });
  const file = join(tmpdir(), `link-${process.pid}.properties`);
  atEnd(() => rm(file, { force: true }));
  await writeFile(
    file,
    `security.protocol=PLAINTEXT\nsasl.jaas.config=${plainUsers([], 'secret')}\n`,
  );
  const create = ['create', 'orders', '--from', source.bootstrap, '--topics', 'orders*,news'];
  expect(await odradek(...create, '--groups', '*', '--source-config', file)).toEqual({
    code: 0,
    out: '',
    err: 'created link orders\n',
  });
  await until(async () => (await linkIn(here)).topics.some((it) => it.lag === 0));
  expect((await odradek('list')).out).toMatch(/^orders +copying +from 127.0.0.1:\d+ +1 +0 +-$/m);
  const described = await odradek('describe', 'orders');
  expect(described.out).toMatch(/^orders +0 +-$/m);
  const json = (await odradek('describe', 'orders', '--json')).out;
  expect(JSON.parse(json)).toMatchObject({ state: 'copying', groupPatterns: ['*'] });
  expect(described.out + json).not.toContain('secret');
  expect(await odradek('promote', 'orders')).toMatchObject({
    code: 0,
    err: expect.stringMatching(/promoted 1 topic of link orders.*copies no files/s),
  });
  await here.send('orders', { value: 'two' });
  expect((await odradek('delete', 'orders')).err).toBe('deleted orders\n');
  expect(await odradek('describe', 'orders')).toMatchObject({ code: 2 });
  expect((await odradek('promote', 'orders')).err).toContain('does not exist');
});
