/** A broker that is cut off from its cluster still answers readers, with a log that lacks the latest records. */
import { Bus, topic } from '@odradek/client';
import { query } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startClient } from '../workload/client-host.ts';
import type { ServerNode } from './server-node.ts';

const SECRET = 'the secret text';
const topics = numbers(6).map((n) => topic(`tasks${n}`, { keep: 'latest' }));
const ROOM = 'team/1';
const app = defineApp({
  topics,
  authenticate: (_, { token }) => ({ id: token! }),
  rooms: { 'team/:id': { read: () => true } },
});

/** Pages connect to the server `s1`. Only that one still reaches the former leader. */
async function replaceLeader() {
  const world = await startBoard(app, { brokers: 3, servers: 2, sharesPartitions: false });
  const bus = new Bus(startClient(world.environment, 'program', 'program').cluster);
  const [other, own] = world.servers as [ServerNode, ServerNode];
  const described = await world.result(bus.admin.listTopics());
  const leaderOf = (topicName: string): number =>
    described.find((it) => it.name === topicName)!.partitions[0]!.leaderId;
  const needed = ['control', 'state'].map((it) => leaderOf(`odradek.rooms.app.${it}`));
  const tasks = topics.find((it) => !needed.includes(leaderOf(it.name)))!;
  const room = own.server!.room(ROOM);
  await world.result(room.publish(tasks, { key: 'a', value: { text: SECRET } }));
  await world.result(other.server!.room(ROOM).read(tasks));
  const page = new ClientPage(world, 'bob');
  await page.lead();

  const former = `b${leaderOf(tasks.name)}`;
  const rest = ['b1', 'b2', 'b3', 's2'].filter((machine) => machine !== former);
  const mend = world.network.cut(
    rest.flatMap((machine) => [[former, machine] as const, [machine, former] as const]),
  );
  await world.result(room.publish(tasks, { key: 'b', value: { text: 'at the new leader' } }));
  return { world, room, page, tasks, mend };
}

describe('a server that still reads from a former leader', () => {
  it('finds the new leader, although it writes nothing', async () => {
    const { world, page, tasks } = await replaceLeader();
    const startMs = world.scheduler.nowMs;
    const list = watched(query(page.front().room(ROOM), tasks, { limit: 5 }));
    const isLate = (): boolean => world.scheduler.nowMs > startMs + 60_000;
    await world.until(() => list().rows.length === 2 || isLate());
    expect(list().rows.map(({ key }) => key)).toEqual(['a', 'b']);
  });

  it('sends a page nothing that another server has erased', async () => {
    const { world, room, page, tasks, mend } = await replaceLeader();
    await world.result(room.delete());

    const list = watched(query(page.front().room(ROOM), tasks, { limit: 5 }));
    const endMs = world.scheduler.nowMs + 60_000;
    await world.until(() => list().isReady || world.scheduler.nowMs > endMs);
    expect(JSON.stringify(list())).not.toContain(SECRET);
    mend();
    await world.until(() => list().isReady);
    expect(JSON.stringify(list())).not.toContain(SECRET);
  });
});
