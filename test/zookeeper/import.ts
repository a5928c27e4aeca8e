/**
 * Helpers for testing `odradek tree import`, which copies znodes from a source server into Odradek. The source can be
 * Apache ZooKeeper or another Odradek broker.
 */
import { fileURLToPath } from 'node:url';
import { create, Mode, remove, setAcl, setData, type TestClient } from '@odradek/zookeeper/testing';
import { expect } from 'vitest';
import { run } from '../support/run.ts';
import { aclOf, clientAt, digestOf, forAnyone, startServer } from './setup.ts';

const COMMAND = fileURLToPath(new URL('../../packages/cli/bin/odradek.js', import.meta.url));
const ITEMS = 300;

export async function runImport(from: number, to: number, ...args: readonly string[]) {
  const places = ['--from', `127.0.0.1:${from}`, '--to', `127.0.0.1:${to}`];
  const { code, stdout, stderr } = await run(process.execPath, [
    COMMAND,
    'tree',
    'import',
    ...places,
    ...args,
  ]);
  return { code, out: stdout.toString(), err: stderr };
}

async function stateOf(client: TestClient, path: string): Promise<object> {
  const [{ value, stat }, { acl }] = [await client.get(path), await client.at('getAcl', path)];
  const { ctime, mtime, version, aversion } = stat!;
  return { value, acl, ctime, mtime, version, aversion };
}

export async function checkImportFrom(port: number): Promise<void> {
  const source = await clientAt(port, { login: 'alice:a' });
  await source.multi([
    create('/shop', null),
    create('/shop/queue'),
    ...Array.from({ length: ITEMS }, () =>
      create('/shop/queue/item-', 'x', { mode: Mode.sequential }),
    ),
    remove('/shop/queue/item-0000000000'),
    create('/shop/secret', 'ä', { acl: aclOf('alice:a') }),
    setData('/shop/secret', 'öö'),
    create('/shop/sealed'),
    create('/shop/sealed/inner'),
    create('/shop/owner', '', { mode: Mode.ephemeral }),
    create('/zookeeper/quota/shop'),
    create('/zookeeper/quota/shop/zookeeper_limits', 'count=1000,bytes=-1'),
    create('/zookeeper/quota/shop/zookeeper_stats', 'count=0,bytes=0'),
  ]);
  await source.write(setAcl('/shop/sealed', forAnyone(1)));
  const server = await startServer({ 'zookeeper.super.digest': digestOf('super:s') });
  const refused = await runImport(port, server.port);
  expect(refused).toMatchObject({
    code: 1,
    err: expect.stringContaining('/shop/secret at the source: an ACL'),
  });
  const logins = ['--digest', 'alice:a', '--digest', 'super:s'];
  const imported = await runImport(port, server.port, ...logins, '--json');
  expect(imported).toMatchObject({ code: 0, err: '' });
  const report = JSON.parse(imported.out) as { nodes: number; present: number; ephemeral: number };
  expect([report.nodes + report.present, report.ephemeral]).toEqual([ITEMS + 7, 1]);

  const target = await server.client({ login: 'alice:a' });
  for (const name of [
    '',
    '/queue',
    '/queue/item-0000000299',
    '/secret',
    '/sealed',
    '/sealed/inner',
  ])
    expect(await stateOf(target, `/shop${name}`)).toEqual(await stateOf(source, `/shop${name}`));
  expect((await target.children('/shop')).names).toEqual(['queue', 'sealed', 'secret']);
  expect((await target.get('/zookeeper/quota/shop/zookeeper_stats')).value).toBe(
    `count=${ITEMS + 4},bytes=${ITEMS + 3}`,
  );

  await source.write(setData('/shop/secret', 'newer'));
  const again = await runImport(port, server.port, ...logins, '/shop');
  expect(again).toMatchObject({ code: 1, out: expect.stringContaining('Copied 0 nodes') });
  expect(again.err).toMatch(/differ from existing nodes.*\n {2}\/shop\/secret\n$/);
  const { path } = await target.write(create('/shop/queue/item-', '', { mode: Mode.sequential }));
  expect(Number(path!.slice(-10))).toBeGreaterThanOrEqual(ITEMS);
}
