/**
 * Kills brokers while Kafka Connect, in distributed mode, copies a growing file into a topic and the topic into another
 * file. The source is exactly-once, so the topic must equal the file. The sink is at-least-once, and may repeat lines.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Admin } from '@odradek/client';
import { expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { ClusterProcesses } from '../support/cluster-processes.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { Application, TIMEOUT_MS, bootstrapOf, follow, killBrokers } from './application.ts';

const WORKER = 'org.apache.kafka.connect.cli.ConnectDistributed';
/**
 * On a busy machine, Kafka's Java producer sometimes sends a commit before any record of its transaction. The broker must refuse
 * that, and the task fails. After a restart it must still copy each line once.
 */
const RESTARTS_MAX = 2;
const { seeds, rounds: kills, report } = campaign('kafka-connect', 3);

const workerConfig = (brokers: string, address: string): string => `
bootstrap.servers=${brokers}
listeners=${address}
group.id=connect
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
exactly.once.source.support=enabled
consumer.isolation.level=read_committed
consumer.session.timeout.ms=10000
offset.flush.interval.ms=1000
scheduled.rebalance.max.delay.ms=0
plugin.discovery=service_load
`;

it.each(seeds)(
  `connectors lose no line in ${kills} kills (seed %i)`,
  { timeout: TIMEOUT_MS },
  async (seed) => {
    await using folder = await temporaryFolder();
    await using cluster = await ClusterProcesses.start({ folder: folder.path });
    const client = cluster.connect();
    await using _ = { [Symbol.asyncDispose]: async () => client.close() };
    await new Admin(client).createTopic({ name: 'lines', partitions: 1 });
    const file = (name: string, text = ''): string => {
      writeFileSync(join(folder.path, name), text);
      return join(folder.path, name);
    };
    const [input, output] = [file('input'), file('output')];
    const address = `http://127.0.0.1:${await freePort()}`;
    const properties = file('worker.properties', workerConfig(bootstrapOf(cluster), address));
    await using worker = await Application.start(WORKER, properties);
    await worker.until(async () => (await fetch(`${address}/health`).catch(() => {}))?.ok === true);
    const connectors = {
      source: {
        'connector.class': 'FileStreamSource',
        'exactly.once.support': 'required',
        file: input,
        topic: 'lines',
      },
      sink: { 'connector.class': 'FileStreamSink', file: output, topics: 'lines' },
    };
    for (const [name, config] of Object.entries(connectors)) {
      const response = await fetch(`${address}/connectors`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ name, config }),
      });
      expect({ status: response.status, text: await response.text() }).toMatchObject({
        status: 201,
      });
    }

    const lines: string[] = [];
    const writing = setInterval(() => {
      appendFileSync(input, `${lines.length}\n`);
      lines.push(String(lines.length));
    }, 10);
    using __ = { [Symbol.dispose]: () => clearInterval(writing) };
    await using topic = await follow(client, 'lines', 1);
    const copied = (): string[] => readFileSync(output, 'utf8').split('\n').slice(0, -1);
    let restarts = 0;
    async function restartSource(): Promise<void> {
      restarts++;
      await fetch(`${address}/connectors/source/tasks/0/restart`, { method: 'POST' });
      const status = async () => (await fetch(`${address}/connectors/source/status`)).text();
      await worker.until(async () => !(await status()).includes('"FAILED"'));
    }
    const untilCopied = (count: number): Promise<void> =>
      worker.until(async () => {
        const response = await fetch(`${address}/connectors?expand=status`).catch(() => {});
        const status = (await response?.text()) ?? '';
        if (status.includes('InvalidTxnStateException') && restarts < RESTARTS_MAX)
          await restartSource();
        else expect(status).not.toContain('"FAILED"');
        return topic.records.length >= count && Number(copied().at(-1)) >= count - 1;
      });
    const goesOn = (): Promise<void> => untilCopied(lines.length + 100);

    await killBrokers(cluster, client, { seed, kills, goesOn });
    // The next worker finds the connectors and their offsets in the topics.
    await worker.kill();
    worker.restart();
    await goesOn();

    clearInterval(writing);
    await untilCopied(lines.length);
    expect(topic.records.map(({ value }) => value)).toEqual(lines);
    expect([...new Set(copied())]).toEqual(lines);
    report({
      kills,
      restarts,
      lines: lines.length,
      repeatedBySink: copied().length - lines.length,
    });
  },
);
