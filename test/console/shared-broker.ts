/** Lends the console's tests the one broker of their process. Each file finds it without topics and groups. */
import { rmSync } from 'node:fs';
import { connect, type Bus } from '@odradek/client';
import { createClientHost } from '@odradek/node';
import type { Endpoint } from '@odradek/ports';
import { keepLog } from '../support/broker-logs.ts';
import { BrokerProcess } from '../support/broker-process.ts';
import { shareBetweenFiles } from '../support/left-behind.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

export interface SharedBroker extends AsyncDisposable {
  readonly kafka: Endpoint;
  readonly webSocket: Endpoint;
}

/** Undefined while the broker is lent, so one that could not be emptied is never lent again. */
let idle: BrokerProcess | undefined;

export async function sharedBroker(): Promise<SharedBroker> {
  const reused = idle;
  idle = undefined;
  if (reused) keepLog('the shared broker logged last', () => reused.stderr.trimEnd().split('\n'));
  const broker = reused ?? (await start());
  const { hostname, port } = new URL(broker.http);
  return {
    kafka: broker.kafka,
    webSocket: { host: hostname, port: Number(port) },
    async [Symbol.asyncDispose]() {
      await using bus = await connect({ host: createClientHost(), brokers: [broker.kafka] });
      await empty(bus);
      idle = broker;
    },
  };
}

async function start(): Promise<BrokerProcess> {
  const { path } = await temporaryFolder({ isInMemory: true });
  const broker = await BrokerProcess.start({
    dataDirectory: path,
    config: { 'group.initial.rebalance.delay.ms': '0' },
  });
  shareBetweenFiles(({ pid }) => pid === broker.pid);
  process.once('exit', () => rmSync(path, { recursive: true, force: true, maxRetries: 3 }));
  return broker;
}

async function empty({ admin }: Bus): Promise<void> {
  for (const { groupId } of await admin.listGroups()) await admin.deleteGroup(groupId);
  for (const { name, isInternal } of await admin.listTopics())
    if (!isInternal) await admin.deleteTopic(name!);
}
