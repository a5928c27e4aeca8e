/** Tests for ZooKeeper watches. A watch notifies a client when a znode changes. */
import { create, remove, setData } from '@odradek/zookeeper/testing';
import { expect, it } from 'vitest';
import { aclOf, startServer } from './setup.ts';

const PERSISTENT = 0;
const RECURSIVE = 1;
const ANY_WATCH = 3;

it('a one-time watch has one event, which arrives before the changed data', async () => {
  const client = await (await startServer()).client();
  await client.exists('/a', true);
  await client.get('/never', true);
  await client.children('/', true);
  await client.write(create('/a'));
  expect(client.events.splice(0)).toEqual(['created /a', 'childrenChanged /']);
  await client.get('/a', true);
  await client.multi([setData('/a', '1'), setData('/a', '2'), create('/never')]);
  expect(client.events.splice(0)).toEqual(['dataChanged /a']);
  await client.get('/a', true);
  await client.children('/a', true);
  await client.write(remove('/a'));
  expect(client.events).toEqual(['deleted /a']);
});

it('persistent and recursive watches last until they are removed', async () => {
  const server = await startServer();
  const [writer, near, deep] = [
    await server.client(),
    await server.client(),
    await server.client(),
  ];
  await near.at('addWatch', '/a', PERSISTENT);
  await deep.at('addWatch', '/a', RECURSIVE);
  await deep.at('addWatch', '/a/b', RECURSIVE);
  await writer.multi([
    create('/a'),
    create('/a/b'),
    setData('/a/b', '1'),
    remove('/a/b'),
    create('/ab'),
  ]);
  expect(await near.takeEvents()).toEqual([
    'created /a',
    'childrenChanged /a',
    'childrenChanged /a',
  ]);
  expect(await deep.takeEvents()).toEqual([
    'created /a',
    'created /a/b',
    'dataChanged /a/b',
    'deleted /a/b',
  ]);
  expect((await deep.at('removeWatches', '/a', ANY_WATCH)).code).toBe('ok');
  expect((await deep.at('checkWatches', '/a', ANY_WATCH)).code).toBe('noWatcher');
  await writer.write(setData('/a', '1'));
  expect([await near.takeEvents(), await deep.takeEvents()]).toEqual([['dataChanged /a'], []]);
});

it('a client that reconnects gets the events that it has missed, and keeps its other watches', async () => {
  const server = await startServer();
  const [writer, first] = [await server.client(), await server.client()];
  await first.multi(['/same', '/changed', '/deleted', '/parent'].map((path) => create(path)));
  first.raw.disconnect();
  await writer.multi([
    setData('/changed', '1'),
    remove('/deleted'),
    create('/new'),
    create('/parent/a'),
    remove('/parent/a'),
  ]);
  const second = await server.client({ session: first.raw.session, seenZxid: first.zxid });
  await second.restoreWatches(first.zxid, [
    ['/same', '/changed', '/deleted'],
    ['/new', '/missing'],
    ['/parent', '/same'],
    [],
    ['/parent'],
  ]);
  expect(second.events.splice(0)).toEqual([
    'dataChanged /changed',
    'deleted /deleted',
    'created /new',
    'childrenChanged /parent',
  ]);
  await writer.multi([
    setData('/same', '1'),
    create('/missing'),
    create('/same/a'),
    create('/parent/b'),
  ]);
  expect(await second.takeEvents()).toEqual([
    'dataChanged /same',
    'created /missing',
    'childrenChanged /same',
    'created /parent/b',
  ]);
});

it('a watch does not reveal nodes that the client may not read', async () => {
  const server = await startServer();
  const [alice, other] = [await server.client({ login: 'alice:a' }), await server.client()];
  for (const client of [alice, other]) await client.at('addWatch', '/', RECURSIVE);
  await alice.multi([create('/secret', '', { acl: aclOf('alice:a') }), create('/open')]);
  expect(await alice.takeEvents()).toEqual(['created /secret', 'created /open']);
  expect(await other.takeEvents()).toEqual(['created /open']);
});
