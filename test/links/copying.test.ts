/**
 * Tests cluster links. A link runs in a broker, and copies topics and the committed offsets of consumer groups from
 * another cluster to the broker's own cluster.
 */
import { createLink, deleteLink, describeLinks } from '@odradek/client/links';
import { inlineFiles } from '@odradek/node';
import { describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { startInProcess } from '../support/in-process-broker.ts';
import { logRecorder } from '../support/log-recorder.ts';
import { plainUsers } from '../support/plain-users.ts';
import { PASSWORD, startSecureBroker } from '../support/secure-broker.ts';
import { until } from '../support/until.ts';
import { atEnd, broker, busOf, endAfterEach, link, linkIn, promote, untilEqual } from './tools.ts';

endAfterEach();

const offsetOf = async (bus: Awaited<ReturnType<typeof busOf>>, group: string) =>
  (await bus.admin.listGroupOffsets(group).catch(() => []))[0]?.offset;

describe('a link', () => {
  it('copies topics with the same offsets and batches, also topics that are created later', async () => {
    const [source, local] = [await broker(), await broker()];
    const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
    await there.admin.createTopics([{ name: 'orders', partitions: 2 }, { name: 'other' }]);
    for (const partition of [0, 1, 1])
      await there.send('orders', { partition, value: `to ${partition}` });
    await link(here, source.bootstrap);
    await untilEqual(there, here, 'orders', 0);
    await untilEqual(there, here, 'orders', 1);
    await there.admin.createTopic({ name: 'orders-2', configs: { 'max.message.bytes': '5000' } });
    await there.send('orders-2', { value: 'later' });
    await untilEqual(there, here, 'orders-2');
    expect((await here.admin.listTopics()).map((it) => it.name)).toEqual(['orders', 'orders-2']);
    expect(await here.admin.topicConfig('orders-2')).toContainEqual(
      expect.objectContaining({ name: 'max.message.bytes', value: '5000' }),
    );
    await until(async () => (await linkIn(here)).topics.every((it) => it.lag === 0));
    expect(await linkIn(here)).toMatchObject({ state: 'copying', reason: undefined });
    await expect(here.send('orders', { value: 'not allowed' })).rejects.toThrow(/read-only|POLICY/);
  });

  it('copies the offsets of groups without members here', async () => {
    const [source, local] = [await broker(), await broker()];
    const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
    await there.admin.createTopics([{ name: 'orders' }, { name: 'other' }]);
    for (const value of ['a', 'b', 'c']) await there.send('orders', { value });
    const commit = (group: string, offset: number) =>
      there.admin.setGroupOffsets(group, [
        { topic: 'orders', partition: 0, offset },
        { topic: 'other', partition: 0, offset: 0 },
      ]);
    await commit('billing', 2);
    await commit('reports', 1);
    await link(here, source.bootstrap, { groups: ['bill*'] });
    await until(async () => (await offsetOf(here, 'billing')) === 2);
    expect(await here.admin.listGroupOffsets('billing')).toHaveLength(1);
    expect(await offsetOf(here, 'reports')).toBeUndefined();

    // While the group has a member at this broker, the link does not change the group's offsets.
    const stop = new AbortController();
    const read: unknown[] = [];
    const reading = here
      .consume('orders', { group: 'billing', signal: stop.signal })
      .each(({ value }) => void read.push(value));
    await until(() => read.length === 1);
    await commit('billing', 0);
    for (const offset of [1, 2]) {
      await commit('bills', offset);
      await until(async () => (await offsetOf(here, 'bills')) === offset);
    }
    expect(await offsetOf(here, 'billing')).toBeGreaterThanOrEqual(2);
    stop.abort();
    await reading.catch(() => {});
    await until(async () => (await offsetOf(here, 'billing')) === 0);
  });

  it('continues after a restart, and after its source was unreachable', async () => {
    const port = await freePort();
    const config = { listeners: `PLAINTEXT://127.0.0.1:${port}` };
    const source = await broker({ config });
    const first = await startInProcess();
    const there = await busOf(source.bootstrap);
    await there.admin.createTopic({ name: 'orders' });
    await there.send('orders', { value: 'before' });
    const before = await busOf(first.bootstrap);
    await link(before, source.bootstrap);
    await untilEqual(there, before, 'orders');
    await before.close();
    await first.stop();

    await there.send('orders', { value: 'during the restart' });
    const local = await broker({ dataDirectory: first.dataDirectory });
    const here = await busOf(local.bootstrap);
    await untilEqual(there, here, 'orders');

    await source.stop();
    await until(async () => (await linkIn(here)).state === 'away');
    expect((await linkIn(here)).reason).toContain(String(port));
    await broker({ config, dataDirectory: source.dataDirectory });
    await there.send('orders', { value: 'after the return' });
    await untilEqual(there, here, 'orders');
    expect((await linkIn(here)).state).toBe('copying');
  });

  it('ends when it is deleted, and a new one continues with its copies', async () => {
    const [source, local] = [await broker(), await broker()];
    const [there, here] = [await busOf(source.bootstrap), await busOf(local.bootstrap)];
    await there.admin.createTopic({ name: 'orders' });
    await there.send('orders', { value: 'one' });
    await link(here, source.bootstrap);
    await untilEqual(there, here, 'orders');
    await expect(link(here, source.bootstrap)).rejects.toThrow('exists already');
    await expect(
      link(here, source.bootstrap, { name: 'second', topics: ['*ders'] }),
    ).rejects.toThrow('a topic belongs to one link');
    const { topicId } = await here.admin.describeTopic('orders');
    await deleteLink(here.cluster, 'orders');
    expect(await describeLinks(here.cluster)).toEqual([]);
    await there.send('orders', { value: 'two' });
    await expect(here.send('orders', { value: 'not allowed' })).rejects.toThrow(/read-only|POLICY/);
    await link(here, source.bootstrap, { name: 'second' });
    await untilEqual(there, here, 'orders');
    expect((await here.admin.describeTopic('orders')).topicId).toBe(topicId);
  });

  it('logs in to its source, and never shows the password', async () => {
    const password = 'alice';
    const source = await broker({
      memory: true,
      config: {
        listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.jaas.config': plainUsers([password]),
      },
    });
    const logger = logRecorder();
    const local = await broker({ memory: true, logger });
    const here = await busOf(local.bootstrap);
    const settings = (secret: string) =>
      new Map([
        ['security.protocol', 'SASL_PLAINTEXT'],
        ['sasl.mechanism', 'PLAIN'],
        [
          'sasl.jaas.config',
          `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="${secret}";`,
        ],
      ]);
    await link(here, source.bootstrap, { settings: settings('wrong-secret') });
    await until(async () => (await linkIn(here)).state === 'away');
    const refused = await linkIn(here);
    expect(refused.reason).toMatch(/credentials|login|password/i);
    await link(here, source.bootstrap, {
      name: 'right',
      topics: ['news'],
      settings: settings(password),
    });
    await until(async () => (await linkIn(here, 'right')).state === 'copying');
    const shown = JSON.stringify([
      await describeLinks(here.cluster),
      logger.lines,
      logger.problems,
    ]);
    expect(shown).toContain('sasl.jaas.config');
    expect(shown).not.toContain('wrong-secret');
    expect(shown).not.toContain('password=');
  });

  it('sends the content of certificate files to the broker', async () => {
    const source = await startSecureBroker();
    atEnd(() => source.dispose());
    const here = await busOf((await broker()).bootstrap);
    const there = await busOf(source.open);
    await there.admin.createTopic({ name: 'orders' });
    await there.send('orders', { value: 'encrypted' });
    const settings = await inlineFiles(
      new Map([
        ['security.protocol', 'SASL_SSL'],
        ['ssl.truststore.type', 'PEM'],
        ['ssl.truststore.location', source.authority.certificate],
        ['sasl.mechanism', 'SCRAM-SHA-512'],
        [
          'sasl.jaas.config',
          `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="${PASSWORD.replaceAll('"', '\\"')}";`,
        ],
      ]),
    );
    await link(here, source.bootstrap, { settings });
    await untilEqual(there, here, 'orders');
  });

  it('refuses the topics of another cluster until its copies are promoted or deleted', async () => {
    const [first, second, local] = [await broker(), await broker(), await broker()];
    const [there, here] = [await busOf(first.bootstrap), await busOf(local.bootstrap)];
    await there.admin.createTopic({ name: 'orders' });
    await there.send('orders', { value: 'one' });
    await link(here, first.bootstrap);
    await untilEqual(there, here, 'orders');
    await deleteLink(here.cluster, 'orders');
    await link(here, second.bootstrap, { name: 'second' });
    await until(async () => (await linkIn(here, 'second')).state === 'refused');
    expect((await linkIn(here, 'second')).reason).toContain('promote them with --force');
    expect((await promote(here, false, 'second')).reason).toContain('the promotion has failed');
    expect((await promote(here, true, 'second')).state).toBe('finished');
    expect(await here.send('orders', { value: 'two' })).toMatchObject({ offset: 1 });
  });

  it('is refused with a reason if it cannot run', async () => {
    const local = await broker();
    const here = await busOf(local.bootstrap);
    const refusal = (options: Parameters<typeof link>[2], from = '127.0.0.1:9') =>
      link(here, from, options).then(
        () => 'created',
        (error: Error) => error.message,
      );
    expect(await refusal({}, 'kafka')).toContain('use host:port');
    expect(await refusal({}, 'a@127.0.0.1:9')).toContain('use host:port');
    expect(await refusal({ topics: [] })).toContain('needs topics');
    expect(await refusal({ topics: ['a b'] })).toContain('is not a topic');
    expect(await refusal({ name: 'a/b' })).toContain('the name of a link');
    expect(await refusal({ settings: new Map([['security.protocol', 'NONE']]) })).toContain(
      'use one of',
    );
    const truststore = new Map([
      ['security.protocol', 'SSL'],
      ['ssl.truststore.location', '/etc/hostname'],
    ]);
    expect(await refusal({ settings: truststore })).toContain('reads no files');
    const tokenAt = (url: string): Map<string, string> =>
      new Map([
        ['security.protocol', 'SASL_PLAINTEXT'],
        ['sasl.mechanism', 'OAUTHBEARER'],
        ['sasl.oauthbearer.token.endpoint.url', url],
      ]);
    expect(await refusal({ settings: tokenAt(`fi\tle://${local.dataDirectory}/token`) })).toContain(
      'reads no files',
    );
    expect(await refusal({ settings: tokenAt(`http://${local.bootstrap}/`) })).toContain(
      'odradek.link.allowed.token.urls',
    );
    expect(await describeLinks(here.cluster)).toEqual([]);
  });
});

it('a member of a cluster refuses links with a reason', async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const voters = ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join();
  const brokers = await Promise.all(
    ports.map((port, index) =>
      startInProcess({
        memory: true,
        config: {
          'node.id': String(index + 1),
          'controller.quorum.voters': voters,
          listeners: `PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:${port}`,
        },
      }),
    ),
  );
  atEnd(() => Promise.all(brokers.map((it) => it.dispose())));
  const here = await busOf(brokers[0]!.bootstrap);
  await expect(
    createLink(here.cluster, {
      name: 'orders',
      direction: 'from',
      addresses: ['127.0.0.1:9'],
      topics: ['*'],
      groups: [],
      settings: new Map(),
    }),
  ).rejects.toThrow('not a member of a cluster');
});
