/** A page of 2050c415 does not say what its user had seen. Its positions tell the server whether a restore has undone that. */
import { createHash } from 'node:crypto';
import { Producer } from '@odradek/client';
import type { RefusedWrite } from '@odradek/rooms/client';
import { startClient, watched, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { beforeAll, describe, expect, it } from 'vitest';
import { whileStopped } from '../../packages/simulator/src/testing/backups.ts';
import { dropMessages } from '../../packages/simulator/src/testing/client-page.ts';
import {
  SECRET,
  SECRETS,
  start,
  tasks,
  type User,
} from '../../packages/simulator/src/testing/private-rows-world.ts';
import type { EarlierClient } from '../rooms/model/releases/device.ts';
import { storedData, type StoredFiles } from './stored-data.ts';

const SETTLING_MS = 15_000;

let earlier: EarlierClient;
beforeAll(async () => {
  const files = await storedData<StoredFiles>('rooms-client-2050c415');
  earlier = (await import(`data:text/javascript;base64,${files['client.mjs']}`)) as EarlierClient;
});

/** Bob has seen that the row is private, and is offline. */
async function startHidden(isNoted = true) {
  const it = await start({ client: earlier, isNoted });
  const rows = watched(it.bob.room.rows(earlier.topic('tasks', { keep: 'latest' })));
  await it.world.wait(5000);
  await it.accepted(it.ann.room.update(tasks, 'a', { isPrivate: true }));
  await it.world.wait(500);
  expect(rows().rows.get('a')?.value.isPrivate).toBe(true);
  it.bob.page.setOffline(true);
  await it.world.wait(20_000);
  const refill = () => it.run(it.onServer().publish(tasks, { key: 'other', value: {} }));
  const outcome = async () => [(await it.shownTo('cat')).includes(SECRET), it.bob.refusals()];
  return { ...it, rows, refill, outcome };
}

async function storeUndoneLane(world: RoomsWorld, bob: User, text: string | null): Promise<void> {
  const { writer } = bob.page.sent.find((it) => it.type === 'hello')!;
  const digestOf = (name: string) => createHash('sha256').update(name).digest('hex').slice(0, 24);
  const key = `\u0000undone lanes|${digestOf(`bob|${writer}`)}${digestOf('tasks|team/1')}`;
  const row = { key: Buffer.from(key), value: text === null ? null : Buffer.from(text) };
  const { cluster } = startClient(world.environment, 'program', 'program');
  await world.result(new Producer(cluster).send('odradek.rooms.app.state', row));
}

describe('a pending write of an earlier page on a row that has lost its privacy', () => {
  it.each(SECRETS)('is refused, and can be resent at once: %s', async (_, write) => {
    const { run, world, bob, restore, outcome } = await startHidden();
    const refused: RefusedWrite[] = [];
    bob.front.onRefused((it) => refused.push(it));
    await run(write(bob.room));
    await restore();
    await bob.comeBack(0);
    await world.until(() => refused.length > 0);
    expect(await outcome()).toEqual([false, ['Superseded']]);
    await run(refused[0]!.resend().then((it) => it.settled()));
    expect(await outcome()).toEqual([true, ['Superseded']]);
  });

  it('is refused after a restore by other means, and a later write is not', async () => {
    const { run, bob, accepted, restore, refill, outcome } = await startHidden(false);
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    await restore();
    await refill();
    await bob.comeBack(SETTLING_MS);
    expect(await outcome()).toEqual([false, ['Superseded']]);
    await accepted(bob.room.update(tasks, 'a', { title: 'seen in public' }));
  });

  it.each([
    { isNoted: true, isReloaded: true },
    { isNoted: false, isReloaded: true },
    { isNoted: false, isReloaded: false },
  ])(
    'is refused if the page does not show the rows any more (noted: $isNoted, reloaded: $isReloaded)',
    async ({ isNoted, isReloaded }) => {
      const { run, world, bob, rows, restore, refill, outcome } = await startHidden(isNoted);
      await run(bob.room.update(tasks, 'a', { title: SECRET }));
      rows.stop();
      await world.wait(SETTLING_MS);
      await restore();
      await refill();
      if (isReloaded) {
        bob.page.crash();
        await bob.page.lead();
      }
      await bob.comeBack(SETTLING_MS);
      expect([await outcome(), bob.page.errors]).toEqual([[false, ['Superseded']], []]);
    },
  );

  it('is refused if the page shows only a copy from before the backup', async () => {
    const files = await storedData<StoredFiles>('query-client-2050c415');
    const client = await import(`data:text/javascript;base64,${files['client.mjs']}`);
    const { run, world, ann, bob, accepted, restore, shownTo } = await start({
      client,
      isNoted: false,
    });
    const own = client.topic('tasks', { keep: 'latest' });
    async function showFor(store: Parameters<typeof watched>[0], work: () => Promise<void>) {
      const rows = watched(store);
      await world.wait(SETTLING_MS);
      await work();
      await world.wait(SETTLING_MS);
      rows.stop();
      await world.wait(SETTLING_MS);
    }
    await showFor(bob.room.rows(own), async () => {});
    await showFor(client.query(bob.room, own, { key: 'a' }), () =>
      accepted(ann.room.update(tasks, 'a', { isPrivate: true })),
    );
    bob.page.setOffline(true);
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    await restore();
    bob.page.crash();
    await bob.page.lead();
    await showFor(bob.room.rows(own), bob.comeBack);
    expect([(await shownTo('cat')).includes(SECRET), bob.refusals()]).toEqual([
      false,
      ['Superseded'],
    ]);
  });

  it.each([0, SETTLING_MS])(
    'is refused by another server than the one that has repaired the copy %i ms ago',
    async (waitMs) => {
      const { run, world, bob, rows, restore, outcome } = await startHidden(false);
      await run(bob.room.update(tasks, 'a', { title: SECRET }));
      await restore();
      const dropped: ('write' | 'pong')[] = ['write'];
      bob.page.onConnection = (connection) => dropMessages(connection, dropped);
      bob.page.setOffline(false);
      await world.until(() => rows().rows.get('a')?.value.isPrivate === undefined);
      dropped.push('pong');
      await world.wait(waitMs);
      bob.page.onConnection = () => {};
      await whileStopped(world, async () => {});
      await bob.comeBack(SETTLING_MS);
      expect(await outcome()).toEqual([false, ['Superseded']]);

      // The restore does not count against what the page writes on the repaired copy.
      bob.page.setOffline(true);
      await run(bob.room.update(tasks, 'a', { title: 'seen in public' }));
      await whileStopped(world, async () => {});
      await bob.comeBack();
      expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, ['Superseded']]);
    },
  );

  it('is refused after a second restore, if it had not reached the server after the first', async () => {
    const { run, world, bob, restore, outcome } = await startHidden(false);
    await run(bob.room.update(tasks, 'a', { title: SECRET }));
    await restore();
    bob.page.onConnection = (connection) => dropMessages(connection, ['write', 'pong']);
    await bob.comeBack(SETTLING_MS);
    bob.page.setOffline(true);
    bob.page.onConnection = () => {};
    // This stands for a backup that has all records which the page has got, but not the server's note about the page.
    await storeUndoneLane(world, bob, null);
    await bob.comeBack(SETTLING_MS);
    expect(await outcome()).toEqual([false, ['Superseded']]);
  });

  it('is refused behind many others, also if the connection is cut between them', async () => {
    const { run, world, bob, restore, outcome } = await startHidden();
    for (let n = 0; n < 200; n++) await run(bob.room.update(tasks, 'a', { title: SECRET + n }));
    await restore();
    await bob.comeBack(0);
    await world.until(() => bob.refusals().length > 0);
    bob.page.setOffline(true);
    await world.wait(SETTLING_MS);
    await bob.comeBack(0);
    await run(bob.front.flush());
    expect((await outcome())[0]).toBe(false);
  });
});

it('the stored row of an undone lane refuses the pending write of an earlier page', async () => {
  const { run, world, bob, outcome } = await startHidden();
  await storeUndoneLane(world, bob, '{"topic":"tasks","partition":0}');
  await run(bob.room.update(tasks, 'a', { title: SECRET }));
  await bob.comeBack();
  expect(await outcome()).toEqual([false, ['Superseded']]);
});

it('an earlier page stores a pending write that needs no row', async () => {
  const { run, bob, restore, outcome } = await startHidden();
  await run(bob.room.publish(tasks, { key: 'a', value: { title: SECRET, isPrivate: true } }));
  await restore();
  await bob.comeBack();
  expect([await outcome(), bob.front.getSnapshot().pending]).toEqual([[false, []], 0]);
});

it('an earlier page has nothing refused after a restart, and waits only seconds', async () => {
  const { run, world, bob, refill, shownTo } = await startHidden();
  for (const [, write] of SECRETS) await run(write(bob.room));
  await whileStopped(world, async () => {});
  await refill();
  await bob.comeBack(4000);
  expect([bob.front.getSnapshot().pending, bob.refusals()]).toEqual([0, []]);
  expect(await shownTo('ann')).toContain(SECRET);
});
