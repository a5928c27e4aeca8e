/** make-first-data.mjs runs the last two functions with earlier versions, and write-only.test.ts opens what they leave. */
import { cp, rename, rm, writeFile } from 'node:fs/promises';
import { Cluster, Producer } from '@odradek/client';
import { Outbox, OutboxSender } from '@odradek/client/outbox';
import { utf8Encode } from '@odradek/protocol';
import { createClientHost } from '../../../packages/node/src/client-host.ts';
import { startBroker } from '../../../packages/node/src/entries/broker.ts';
import { writeOnly } from '../../../test/outbox/write-only.ts';

async function serve(dataDir: string) {
  const broker = await startBroker({ port: 0, dataDir, config: { 'num.partitions': 1 } });
  const [host, port] = String(broker.brokers).split(':') as [string, string];
  const cluster = new Cluster(createClientHost(), { bootstrap: [{ host, port: Number(port) }] });
  return { cluster, [Symbol.asyncDispose]: () => (cluster.close(), broker.stop()) };
}

/** Runs the outbox in `folder/device`, whose user may not read at `folder/server`. */
export async function withSender(
  folder: string,
  work: (outbox: Outbox) => Promise<unknown>,
): Promise<void> {
  await using device = await serve(`${folder}/device`);
  await using server = await serve(`${folder}/server`);
  const { cluster } = server;
  const [ask, askAny] = [cluster.ask.bind(cluster), cluster.askAny.bind(cluster)];
  const imitated = (name: string, body: unknown, pass: () => Promise<unknown>): never =>
    writeOnly(name.replace(/Request$/, ''), body, pass) as never;
  cluster.ask = (node, api, body, options) =>
    imitated(api.request.info.name, body, () => ask(node, api, body, options));
  cluster.askAny = (api, body) => imitated(api.request.info.name, body, () => askAny(api, body));
  await using outbox = await Outbox.open(device.cluster);
  await using _ = new OutboxSender(device.cluster, cluster);
  await work(outbox);
}

async function writeAsOther(folder: string, timestampMs = Date.now()): Promise<void> {
  await using server = await serve(`${folder}/server`);
  await using producer = new Producer(server.cluster, { mayCreateTopics: true });
  await producer.send('t', { value: utf8Encode('other'), timestampMs });
}

/** A restore has taken the outbox's only record, and another producer has written to its offset. */
export async function loseRecord(folder: string, isReplayed = false): Promise<void> {
  const beforeMs = Date.now();
  await writeAsOther(folder);
  await cp(`${folder}/server`, `${folder}/backup`, { recursive: true });
  await withSender(folder, async (outbox) =>
    outbox.settled(await outbox.append('t', { value: utf8Encode('lost') })),
  );
  await rm(`${folder}/server`, { recursive: true });
  await rename(`${folder}/backup`, `${folder}/server`);
  if (isReplayed) await writeFile(`${folder}/server/~restored`, String(Date.now()));
  await writeAsOther(folder, isReplayed ? beforeMs : Date.now());
}

/** The same with an old timestamp. Only a8a06b3a raises the leader epoch at the note of a restore, which then shows the loss. */
export const loseRecordToReplay = (folder: string): Promise<void> => loseRecord(folder, true);
