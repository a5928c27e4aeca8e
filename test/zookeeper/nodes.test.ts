/**
 * Tests what ZooKeeper's clients can do with znodes. The tests cover znode types (ZooKeeper's CreateMode), znode
 * versions, multi-operations, quotas, and the order in which requests take effect.
 */
import { check, create, Mode, OpCode, remove, setData } from '@odradek/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { until } from '../support/until.ts';
import { startServer } from './setup.ts';

describe('a node', () => {
  it('has a value, versions, zxids and times', async () => {
    const client = await (await startServer()).client();
    const created = (await client.write(create('/a', null))).stat!;
    expect(await client.get('/a')).toEqual({ code: 'ok', value: null, stat: created });
    expect(created).toMatchObject({
      mzxid: created.czxid,
      pzxid: created.czxid,
      mtime: created.ctime,
      version: 0,
    });
    expect(created.ctime).toBeGreaterThan(Date.UTC(2020, 0));
    const changed = (await client.write(setData('/a', 'ä', 0))).stat!;
    expect(changed).toMatchObject({
      czxid: created.czxid,
      mzxid: client.zxid,
      version: 1,
      dataLength: 2,
    });
    const child = (await client.write(create('/a/b'))).stat!;
    expect(await client.children('/a')).toEqual({
      code: 'ok',
      names: ['b'],
      stat: { ...changed, cversion: 1, numChildren: 1, pzxid: child.czxid },
    });
    expect((await client.get('/a/b')).value).toBe('');
    expect((await client.children('/')).names).toEqual(['a', 'zookeeper']);
    expect((await client.at('getAllChildrenNumber', '/')).count).toBe(5);
  });

  it.each([
    ['nodeExists', create('/a')],
    ['nodeExists', create('/')],
    ['noNode', create('/x/y')],
    ['noChildrenForEphemerals', create('/a/e/x')],
    ['badVersion', setData('/a', '', 3)],
    ['notEmpty', remove('/a')],
    ['badArguments', remove('/zookeeper/quota')],
    ['badArguments', create('lication')],
    ['badArguments', create('/a/../b')],
    ['badArguments', create('/t', '', { mode: Mode.ttl })],
    ['badArguments', create('/t', '', { mode: 9 })],
    ['invalidAcl', create('/t', '', { acl: [] })],
    ['noAuth', setData('/zookeeper/config', 'server.9=')],
  ])('refuses a write with %s (%#)', async (code, write) => {
    const client = await (await startServer()).client();
    await client.multi([create('/a'), create('/a/e', '', { mode: Mode.ephemeral })]);
    expect(await client.write(write)).toEqual({ code });
  });

  it('is deleted if it is an emptied container, or if its time to live has passed', async () => {
    const client = await (
      await startServer({ 'zookeeper.container.check.interval.ms': '10' })
    ).client();
    await client.multi([
      ...['/unused', '/used', '/emptied'].map((path) => create(path, '', { mode: Mode.container })),
      create('/used/a'),
      create('/emptied/a'),
      remove('/emptied/a'),
      create('/long', '', { mode: Mode.ttl, ttlMs: 3_600_000 }),
      create('/parent', '', { mode: Mode.ttl, ttlMs: 1 }),
      create('/parent/a'),
      create('/short', '', { mode: Mode.ttl, ttlMs: 50 }),
    ]);
    await until(async () => (await client.exists('/short')).code === 'noNode');
    expect((await client.children('/')).names).toEqual([
      'long',
      'parent',
      'unused',
      'used',
      'zookeeper',
    ]);
  });
});

describe('a multi-operation', () => {
  it('sees its own changes, and takes effect completely or not at all', async () => {
    const client = await (await startServer()).client();
    const done = await client.multi([
      create('/q'),
      create('/q/n-', '', { mode: Mode.sequential }),
      check('/q', 0),
    ]);
    expect(done.results!.map((it) => it.path)).toEqual(['/q', '/q/n-0000000000', undefined]);
    const failed = await client.multi([
      setData('/q', 'new'),
      check('/q', 0),
      remove('/q/n-0000000000'),
    ]);
    expect(failed.results!.map((it) => it.code)).toEqual([
      'ok',
      'badVersion',
      'runtimeInconsistency',
    ]);
    expect((await client.get('/q')).stat).toMatchObject({ version: 0, numChildren: 1 });
  });

  it('is limited only by the size of the request', async () => {
    const client = await (await startServer()).client();
    const { results } = await client.multi(
      Array.from({ length: 10_001 }, (_, at) => create(`/${at}`)),
    );
    expect(results!.at(-1)).toMatchObject({ code: 'ok', path: '/10000' });
  });

  it('can consist of reads, which fail separately', async () => {
    const client = await (await startServer()).client();
    await client.write(create('/a', 'v'));
    const read = (opCode: number, path: string) => ({
      opCode,
      writeBody: (writer: { string(text: string): void; boolean(value: boolean): void }) => {
        writer.string(path);
        writer.boolean(false);
      },
    });
    const reads = [
      read(OpCode.getData, '/x'),
      read(OpCode.getData, '/a'),
      read(OpCode.getChildren, '/a'),
    ];
    expect((await client.multi(reads, OpCode.multiRead)).results).toMatchObject([
      { code: 'noNode' },
      { value: 'v' },
      { names: [] },
    ]);
  });
});

describe('the requests of a client', () => {
  it.each(['1000', '1'])(
    'take effect in their order, with a limit of %s outstanding requests',
    async (limit) => {
      const client = await (
        await startServer({ 'zookeeper.max.outstanding.requests': limit })
      ).client();
      await client.write(create('/n'));
      const versions = Array.from({ length: 300 }, (_, index) => index + 1);
      const results = versions.map(async (version) => {
        void client.write(setData('/n', `${version}`, version - 1));
        return version % 3 === 0 ? Number((await client.get('/n')).value) : version;
      });
      expect(await Promise.all(results)).toEqual(versions);
    },
  );

  it('are all answered when the responses are much larger than the buffers', async () => {
    const client = await (await startServer()).client();
    await client.write(create('/large', 'x'.repeat(1_000_000)));
    const reads = Array.from({ length: 60 }, async () => {
      const { body } = await client.raw.request(
        OpCode.getData,
        (writer) => (writer.string('/large'), writer.boolean(false)),
      );
      return body.int32();
    });
    expect(new Set(await Promise.all(reads))).toEqual(new Set([1_000_000]));
  });
});

describe('limits', () => {
  it('close the connection after a request of more than zookeeper.max.request.bytes', async () => {
    const value = 'x'.repeat(1024 * 1024 + 1);
    await expect((await (await startServer()).client()).write(create('/a', value))).rejects.toThrow(
      'closed',
    );
    const client = await (await startServer({ 'zookeeper.max.request.bytes': '2000000' })).client();
    expect((await client.write(create('/a', value))).stat?.dataLength).toBe(value.length);
  });

  it('enforce a hard quota exactly, also for writes that do not wait for each other', async () => {
    const client = await (await startServer()).client();
    await client.multi([
      create('/shop', '12'),
      create('/zookeeper/quota/shop'),
      create(
        '/zookeeper/quota/shop/zookeeper_limits',
        'count=2,bytes=-1=;byteHardLimit=20;countHardLimit=5',
      ),
      create('/zookeeper/quota/shop/zookeeper_stats'),
    ]);
    const writes = Array.from({ length: 6 }, () =>
      client.write(create('/shop/', 'abc', { mode: Mode.sequential })),
    );
    expect((await Promise.all(writes)).map((it) => it.code).join()).toBe(
      'ok,ok,ok,ok,quotaExceeded,quotaExceeded',
    );
    expect((await client.get('/zookeeper/quota/shop/zookeeper_stats')).value).toBe(
      'count=5,bytes=14',
    );
    expect((await client.write(setData('/shop', '123456789'))).code).toBe('quotaExceeded');
    await client.write(remove('/shop/0000000000'));
    expect((await client.write(setData('/shop', '123456789'))).code).toBe('ok');
    expect((await client.write(create('/shopping', 'x'.repeat(100)))).code).toBe('ok');
  });

  it('apply to the whole tree, until nodes are deleted', async () => {
    const client = await (
      await startServer({ 'zookeeper.max.nodes': '10', 'zookeeper.max.bytes': '2000' })
    ).client();
    expect((await client.write(create('/big', 'x'.repeat(2000)))).code).toBe('quotaExceeded');
    const results = await Promise.all(
      [...'abcdefg'].map((name) => client.write(create(`/${name}`))),
    );
    expect(results.map((it) => it.code).join()).toBe('ok,ok,ok,ok,ok,ok,quotaExceeded');
    await client.write(remove('/a'));
    expect((await client.write(create('/g'))).code).toBe('ok');
  });
});
