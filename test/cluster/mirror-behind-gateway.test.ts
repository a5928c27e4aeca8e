/** A gateway keeps the connections of its clients open while its cluster is restored, and has records in memory. */
import { Gateway } from '@odradek/broker/gateway';
import { Cluster } from '@odradek/client';
import { silentLogger } from '@odradek/ports';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connectionPair } from '../../packages/broker/src/testing/connection-pair.ts';
import { connectTo } from '../../packages/broker/src/testing/loopback.ts';
import { MirrorWorld, servicesOf } from '../../packages/broker/src/testing/mirror-world.ts';
import { fetchFrom } from '../../packages/broker/src/testing/stories.ts';
import { LISTENERS, seededRandom } from '../../packages/broker/src/testing/test-broker.ts';
import { createUpstream } from '../../packages/node/src/gateway/cluster-upstream.ts';

/** A server with the empty topic `list`, a backup of it, and a gateway through which the device reaches it. */
const start = async () => {
  const world = await MirrorWorld.start();
  const host = world.hostOf(async () => {
    const { ends } = connectionPair();
    world.acceptAtServer(ends[1]);
    return ends[0];
  });
  const upstream = createUpstream(new Cluster(host, { bootstrap: LISTENERS.slice(0, 1) }));
  const gateway = new Gateway({
    entries: [],
    upstream,
    connectAs: () => expect.unreachable(),
    clock: world.clock,
    random: seededRandom(9),
    logger: silentLogger,
  });
  onTestFinished(() => gateway.stop());
  await world.createTopic('list');
  const backup = await world.backUp();
  gateway.open(LISTENERS);
  world.accept = (end) => gateway.accept(end, 'PLAINTEXT');
  return { world, backup };
};

it('a gateway does not serve records from memory that a restore has removed', async () => {
  const { world, backup } = await start();
  await world.write('list', 'a=lost');
  const client = connectTo(world.accept);
  expect((await fetchFrom(client, 'list', 0)).values).toEqual(['lost']);
  await world.restore(backup, () => world.write('list', 'a=new'));
  expect((await fetchFrom(client, 'list', 0)).values).toEqual(['new']);
});

it.each(['fetches', 'is frozen'])(
  'a mirror notices a restore behind a gateway while it %s',
  async (manner) => {
    const { world, backup } = await start();
    await world.write('list', 'a=1');
    world.follow();
    await world.untilCurrent('list');

    const replica = servicesOf(world.device).replicas.get('list', 0)!;
    let thaw = (): void => {};
    if (manner === 'is frozen')
      vi.spyOn(replica, 'whenFetchable').mockReturnValueOnce(new Promise((it) => (thaw = it)));
    await world.write('list', 'b=1');
    await world.until(() => replica.log!.highWatermark === 2);
    // The gateway stops waiting for records, so none of its requests fails.
    if (manner === 'is frozen') await world.pass(7_000);
    await world.restore(backup, () => world.write('list', 'x=1', 'y=1', 'z=1'));
    thaw();
    await world.until(async () => (await world.rows('list')).includes('z=1'));
    expect(await world.rows('list')).toEqual(['x=1', 'y=1', 'z=1']);
    expect(world.notices).toEqual(['historyChanged']);
  },
);
