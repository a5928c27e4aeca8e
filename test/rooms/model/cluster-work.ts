/** What an operator does with the app's topics, with the product's own code. */
import { copyingLinks } from '@odradek/broker/copying-links';
import { Cluster, readTopic, type ReadRecord } from '@odradek/client';
import { LinkClusterSource } from '@odradek/client/link-source';
import { createLink, describeLinks, promoteLink, type LinkInfo } from '@odradek/client/links';
import { Move } from '@odradek/client/move';
import { stateTopicOf } from '@odradek/rooms/server';
import { clientIn } from '@odradek/simulator/testing/rooms';
import { stopBroker, type Site } from './site.ts';
import { valueOf } from './values.ts';

const POLLS_MAX = 200;

/** As docs/operating/move.md says. The servers run until the switch. */
export const move = (site: Site): Promise<void> =>
  relocate(site, async (target, topics) => {
    const { signal } = new AbortController();
    const options = { topics, isWanted: () => true, notify() {}, signal };
    const work = async (): Promise<void> => {
      const moving = await Move.start(site.bus.cluster, target, options);
      await moving.follow(() => moving.isCaughtUp);
      await moving.switchOver();
      await moving.close();
    };
    await site.world.result(work());
  });

/** As docs/operating/links.md says. */
export const promoteALink = (site: Site): Promise<void> =>
  relocate(site, async (target, topics) => {
    const { world } = site;
    const until = async (holds: (link: LinkInfo) => boolean): Promise<void> => {
      for (let polls = 0; ; polls++) {
        const [link] = await world.result(describeLinks(target));
        if (holds(link!)) return;
        if (polls === POLLS_MAX) throw new Error(`the link is stuck: ${JSON.stringify(link)}`);
        await world.wait(300);
      }
    };
    const addresses = world.environment.bootstrap.map(({ host, port }) => `${host}:${port}`);
    const link = { name: 'app', addresses, topics, groups: ['*'], settings: new Map() };
    await world.result(createLink(target, { ...link, direction: 'from' }));
    await until((it) => it.state === 'copying' && it.topics.length === topics.length);
    await site.closeServers();
    await world.result(promoteLink(target, link.name));
    await until(({ state }) => state === 'finished');
  });

async function relocate(
  site: Site,
  copy: (target: Cluster, topics: readonly string[]) => Promise<void>,
): Promise<void> {
  const { world: source, bus } = site;
  const target = site.newCluster(source);
  const broker = target.brokers[0]!;
  const { bootstrap } = source.environment;
  broker.linkRunners = (process) => {
    const { host } = clientIn(source.environment, process).cluster;
    const open = async (): Promise<LinkClusterSource> =>
      new LinkClusterSource(host, { bootstrap }, (options) => new Cluster(host, options));
    return { from: copyingLinks(open) };
  };
  // The target runs without the app until it has the topics.
  const { onRunning } = broker;
  broker.onRunning = () => {};
  broker.start();
  await target.until(() => broker.isUp);
  const topics = (await source.result(bus.admin.listTopics()))
    .map(({ name }) => name!)
    .filter((name) => !/^(__|odradek-move-)/.test(name));
  const { cluster } = site.clientOf(target);
  await copy(cluster, topics);
  cluster.close();
  if (target.gateways.length === 0) await stopBroker(target);
  broker.onRunning = onRunning;
  await site.switchTo(target);
}

/** Lets the cleaner do at once what it does after a week. Returns whether that has removed any record. */
export async function compact(site: Site, id: number): Promise<boolean> {
  const { world, bus } = site;
  const topics = ['tasks', stateTopicOf(site.app.name)];
  const configure = (configs: Record<string, string>): Promise<unknown> =>
    world.result(Promise.all(topics.map((topic) => bus.admin.alterConfig({ topic }, configs))));
  const count = async (): Promise<number> => (await world.result(recordsOf(site, 'tasks'))).length;
  const before = await count();
  await configure({ 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '1000' });
  // A segment is closed, and can be cleaned, only when a record follows.
  await world.result(
    site.server.room('elsewhere').publish('tasks', { key: `${id}`, value: valueOf(id) }),
  );
  await world.wait(6000);
  await configure({ 'max.compaction.lag.ms': String(7 * 86_400_000) });
  site.isCompacted = true;
  return (await count()) <= before;
}

/** What a Kafka program reads. */
export async function recordsOf({ bus }: Site, topic: string): Promise<ReadRecord[]> {
  const range = { topic, from: { at: 'earliest' }, until: { at: 'latest' } } as const;
  const all: ReadRecord[] = [];
  for await (const records of readTopic(bus.cluster, range)) all.push(...records);
  return all;
}
