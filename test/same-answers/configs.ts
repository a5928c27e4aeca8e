/**
 * Tests that Odradek and Apache Kafka give the same responses to requests about configuration and log directories,
 * including many invalid requests. Also covers ApiVersions requests with an invalid client name.
 */
import { it } from 'vitest';
import { until } from '../support/until.ts';
import { ask } from './apis.ts';
import type { WireClient } from '../support/wire-client.ts';
import type { BothBrokers } from './both-brokers.ts';
import { comparable } from './comparable.ts';

/**
 * Each test name ends a sentence that begins in same-answers.test.ts: "the responses of Odradek and of Apache Kafka
 * … are the same for …".
 */
export function configTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for the configuration of topics', async () => {
    const describeOf = (
      resourceType: number,
      resourceName: string,
      configurationKeys: string[] | null = ['retention.ms', 'no.such.key'],
    ) =>
      ({
        resources: [{ resourceType, resourceName, configurationKeys }],
        includeSynonyms: true,
      }) as never;
    for (const version of [1, 4]) {
      await same('describeConfigs', version, describeOf(2, 'plain'));
      await same(
        'describeConfigs',
        version,
        describeOf(2, 'plain', [
          'cleanup.policy',
          'max.message.bytes',
          'segment.bytes',
          'min.insync.replicas',
          'compression.type',
          'message.timestamp.type',
          'unclean.leader.election.enable',
        ]),
      );
      await same('describeConfigs', version, describeOf(2, 'absent'));
      await same('describeConfigs', version, describeOf(2, 'bad name'));
      await same('describeConfigs', version, describeOf(4, '99'));
      await same('describeConfigs', version, describeOf(4, 'x'));
      await same('describeConfigs', version, describeOf(4, '', ['log.retention.ms']));
      await same('describeConfigs', version, describeOf(3, 'x'));
    }
    const change = (
      resourceType: number,
      resourceName: string,
      ...configs: (readonly [string, number, string | null])[]
    ) =>
      ({
        resources: [
          {
            resourceType,
            resourceName,
            configs: configs.map(([name, configOperation, value]) => ({
              name,
              configOperation,
              value,
            })),
          },
        ],
        validateOnly: false,
      }) as never;
    const incremental = (...args: Parameters<typeof change>) =>
      same('incrementalAlterConfigs', 1, change(...args));
    await incremental(2, 'plain', ['retention.ms', 0, '100000']);
    await incremental(2, 'plain', ['retention.ms', 0, 'x']);
    await incremental(2, 'plain', ['retention.ms', 0, null]);
    await incremental(2, 'plain', ['retention.ms', 2, '5']);
    await incremental(2, 'plain', ['no.such.key', 0, '5']);
    await incremental(2, 'plain', ['no.such.key', 1, null]);
    await incremental(2, 'plain', ['retention.ms', 0, '1'], ['retention.ms', 0, '2']);
    await incremental(2, 'plain', ['cleanup.policy', 2, 'compact']);
    await incremental(2, 'plain', ['cleanup.policy', 3, 'compact']);
    await incremental(2, 'plain', ['cleanup.policy', 3, 'absent']);
    await incremental(2, 'absent', ['retention.ms', 0, '1']);
    await incremental(4, '99', ['log.retention.ms', 0, '1']);
    await incremental(3, 'x', ['a', 0, 'b']);
    const alter = (name: string, ...configs: (readonly [string, string | null])[]) =>
      same('alterConfigs', 1, {
        resources: [
          {
            resourceType: 2,
            resourceName: name,
            configs: configs.map(([key, value]) => ({ name: key, value })),
          },
        ],
        validateOnly: false,
      });
    await alter('plain', ['segment.ms', '60000']);
    await alter('plain', ['segment.ms', 'x']);
    await alter('plain', ['segment.ms', null]);
    await alter('absent', ['segment.ms', '1']);
    // Kafka's broker applies a change a moment after its controller.
    await until(async () => {
      const request = describeOf(2, 'plain', ['segment.ms']);
      const { results } = await ask(both.clients.at(-1)!, 'describeConfigs', 4, request);
      return results[0]!.configs[0]!.value === '60000';
    });
    await same(
      'describeConfigs',
      4,
      describeOf(2, 'plain', ['segment.ms', 'retention.ms', 'cleanup.policy']),
    );
  });
}

export function brokerTests(both: BothBrokers): void {
  const { same } = both;

  it('are the same for the configuration and log directories of a broker', async () => {
    const described = async (it: WireClient) => {
      const { results } = await ask(it, 'describeConfigs', 4, {
        resources: [
          { resourceType: 4, resourceName: '1', configurationKeys: ['advertised.listeners'] },
        ],
      });
      const { value, readOnly, configSource } = results[0]!.configs[0]!;
      return { hasValue: value !== null, readOnly, configSource };
    };
    both.expectSame('advertised.listeners', await both.each(described));
    for (const version of [1, 4, 5]) {
      const answers = await both.each(async (it) => {
        const topics = [{ topic: 'compacted', partitions: [0] }];
        const answer = await ask(it, 'describeLogDirs', version, { topics });
        return comparable({
          ...answer,
          results: answer.results.map((each) => ({
            ...each,
            logDir: '',
            totalBytes: each.totalBytes > 0,
            usableBytes: each.usableBytes > 0,
          })),
        });
      });
      both.expectSame(`describeLogDirs v${version}`, answers);
    }
    for (const key of ['retention.ms', 'nobody.knows.this'])
      await same('alterConfigs', 2, {
        resources: [{ resourceType: 4, resourceName: '1', configs: [{ name: key, value: '1' }] }],
        validateOnly: true,
      });
  });

  it('are the same for invalid names of clients', async () => {
    await same('apiVersions', 3, { clientSoftwareName: '', clientSoftwareVersion: '1' });
    await same('apiVersions', 3, { clientSoftwareName: 'bad name', clientSoftwareVersion: '1' });
  });
}
