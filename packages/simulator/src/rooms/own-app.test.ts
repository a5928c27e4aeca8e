/** Tests that stored writes go only to the app that they were made for. */
import { claimStorage, type RefusedWrite } from '@odradek/rooms/client';
import { expect, it } from 'vitest';
import { backUp, whileStopped } from '../testing/backups.ts';
import { ClientPage } from '../testing/client-page.ts';
import { messages, startTestWorld } from '../testing/test-app.ts';
import { startClient } from '../workload/client-host.ts';
import type { RoomsWorld } from './rooms-world.ts';
import { ROOMS_PORT } from './server-node.ts';

const ROOM = 'team/1';

async function start() {
  // With peers the rooms of a killed server would wait for longer than these tests do.
  const { world } = await startTestWorld({ servers: 2, sharesPartitions: false });
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  const refused: RefusedWrite[] = [];
  front.onRefused((write) => refused.push(write));
  const publish = (value: string) => world.result(front.room(ROOM).publish(messages, { value }));
  const { process, cluster } = startClient(world.environment, 'tab', 'tab');
  return {
    ...{ world, page, refused, publish },
    another: async () => (await startTestWorld({ seed: 2, beside: { world, prefix: 'x' } })).world,
    /** The address is the name of a machine, with any query. */
    claim: (address: string, isShared = false, host = address.split('?')[0]!) =>
      world.result(
        claimStorage(page.storage, {
          ...{ address, clock: cluster.host.clock, isShared: async () => isShared },
          dial: () => world.network.dialFrom(process)({ host, port: ROOMS_PORT }),
        }),
      ),
    async writeAndLeave(): Promise<void> {
      await page.lead({ address: 's1' });
      await publish('accepted');
      await world.result(front.flush());
      page.setOffline(true);
      await publish('pending');
    },
    async reach(other: RoomsWorld): Promise<unknown[]> {
      page.world = other;
      page.setOffline(false);
      await world.wait(5_000);
      return (await world.result(other.servers[0]!.server!.room(ROOM).read(messages))).map(
        (it) => it.value,
      );
    },
  };
}

it('a new address may use the storage if it has the same app, also after a restore', async () => {
  const { world, another, claim, writeAndLeave, reach } = await start();
  const restore = await backUp(world);
  await writeAndLeave();
  await another();
  await restore();
  for (const address of ['xs1', 'down'])
    expect(await claim(address)).toContain('belongs to the app');
  expect(await claim('s2')).toBeUndefined();
  world.servers[1]!.kill();
  expect(await claim('s2')).toBeUndefined();
  expect(await reach(world)).toEqual(['accepted', 'pending']);
});

it('before any server was reached, a corrected address takes the storage, and sends only what is resent', async () => {
  const { world, page, refused, claim, publish, reach } = await start();
  expect(await claim('mistyped')).toBeUndefined();
  expect(await claim('down', true)).toContain('belongs to the app');
  expect(await claim('down')).toBeUndefined();
  await publish('early');
  expect(await claim('silent')).toContain('belongs to the app');
  expect(await claim('s1')).toBeUndefined();
  await page.lead({ address: 's1' });
  expect(await reach(world)).toEqual([]);
  expect(refused).toMatchObject([{ errorName: 'OtherApp', value: 'early' }]);
  await world.result(refused[0]!.resend());
  expect(await reach(world)).toEqual(['early']);
});

it.each(['an older app', 'a copy with an `environment`'])(
  '%s at the same address gets only what is resent',
  async (which) => {
    const { world, page, refused, another, writeAndLeave, reach } = await start();
    const other = which === 'an older app' ? await another() : world;
    const restore = await backUp(world);
    await writeAndLeave();
    for (const node of world.servers) node.app = { ...node.app, environment: 'staging' };
    await restore();
    expect(await reach(other)).toEqual([]);
    expect(refused).toMatchObject([{ errorName: 'OtherApp', value: 'pending' }]);
    expect(page.errors).toMatchObject([{ errorName: 'OtherApp' }]);
    await world.result(refused[0]!.resend());
    expect(await reach(other)).toEqual(['pending']);
  },
);

it('an app whose data was deleted gets the pending writes', async () => {
  const { world, page, writeAndLeave, reach } = await start();
  await writeAndLeave();
  await whileStopped(world, async () => {
    world.brokers[0]!.disk.replace();
    for (const { store } of world.servers) store.lose();
  });
  expect(await reach(world)).toEqual(['pending']);
  expect(page.errors).toMatchObject([{ errorName: 'RecordsLost' }]);
});

it.each([
  [0, ['accepted']],
  [8, []],
])('an app that is restored after %i days of an empty server gets %j', async (days, expected) => {
  const { world, page, refused, writeAndLeave, reach } = await start();
  const restore = await backUp(world);
  await writeAndLeave();
  await whileStopped(world, async () => {
    world.brokers[0]!.disk.replace();
    for (const { store } of world.servers) store.lose();
  });
  expect(await reach(world)).toEqual(['pending']);
  page.crash();
  page.clockAheadMs = days * 86_400_000;
  await page.lead({ address: 's1' });
  await reach(world);
  page.setOffline(true);
  await restore();
  expect(await reach(world)).toEqual(expected);
  expect(await page.storage.transact('read', (all) => all.list('former app'))).toEqual([]);
  if (days > 0) return;
  // The empty server may have been staging, so only the app can say where its writes belong.
  expect(refused).toMatchObject([{ errorName: 'OtherApp', value: 'pending' }]);
  await world.result(refused[0]!.resend());
  expect(await reach(world)).toEqual(['accepted', 'pending']);
});

it.each([
  ['nothing', false, ['accepted']],
  ['nothing', true, ['accepted']],
  ['the user', false, []],
  ['the user', true, []],
  ['the room', false, []],
])(
  'a new app erases %s, and denies the room: %s. The writes put aside are then %j',
  async (erased, isDenied, expected) => {
    const { world, page, writeAndLeave, reach } = await start();
    const texts = async (): Promise<string[]> => {
      const aside = await page.storage.transact('read', (all) => all.get('former app', 1));
      const bodies = (aside as { body: Uint8Array }[]).map(({ body }) => Buffer.from(body));
      return bodies.flatMap((body) => /accepted/.exec(body.toString()) ?? []);
    };
    await writeAndLeave();
    await whileStopped(world, async () => {
      world.brokers[0]!.disk.replace();
      for (const node of world.servers) {
        node.store.lose();
        if (isDenied) node.app = { ...node.app, rulesOf: () => undefined };
      }
    });
    await reach(world);
    expect(await texts()).toEqual(['accepted']);
    const server = world.servers[0]!.server!;
    if (erased === 'the user') await world.result(server.eraseAuthor('ann'));
    if (erased === 'the room') await world.result(server.room(ROOM).delete());
    page.setOffline(true);
    await world.wait(1_000);
    await reach(world);
    expect(await texts()).toEqual(expected);
  },
);

it('a new token in the query needs no server, and no query is stored or told', async () => {
  const { world, page, claim, publish } = await start();
  await page.lead({ address: 's1?access_token=secret1&tenant=secret7' });
  await world.result((await publish('accepted')).settled());
  expect(await claim('s2?k=secret')).toBeUndefined();
  world.servers[0]!.kill();
  expect(await claim('s1?access_token=secret2&tenant=secret7')).toBeUndefined();
  const reason = await claim('down?access_token=secret2&tenant=secret8');
  expect(reason).toContain('belongs to the app');
  const stored = await page.storage.transact('read', (all) => all.list('app'));
  expect(JSON.stringify([stored, reason])).not.toContain('secret');
});

it("an app that begins to call its `environment` 'production' stays the same", async () => {
  const { world, writeAndLeave, reach } = await start();
  await writeAndLeave();
  await whileStopped(world, async () => {
    for (const node of world.servers) node.app = { ...node.app, environment: 'production' };
  });
  expect(await reach(world)).toEqual(['accepted', 'pending']);
});
