/** Tests that the dashboard and the manual name only metrics and labels that a running broker serves. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createLink } from '@odradek/client/links';
import { postgres } from '@odradek/postgres';
import { beforeAll, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { durable, host } from '../../packages/actors/src/entry.ts';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { topic } from '../../packages/rooms/src/entry.ts';
import { messages, tasks, teamApp } from '../rooms/hosting/team-site.ts';
import { quietLogger } from '../support/broker-logs.ts';
import { until } from '../support/until.ts';

const read = (path: string): string =>
  readFileSync(join(import.meta.dirname, '../../docs', path), 'utf8');
const all = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, found]) => found!);
const namesIn = (text: string): string[] => all(text, /\b((?:kafka|odradek)_\w+)/g);
/** Prometheus adds these labels. */
const OF_TARGET = ['job', 'instance'];

/** The labels of each series' name. */
const served = new Map<string, readonly string[]>();
let text = '';
let ofGroup = '';

// Queues and quotas have samples only after they were used.
beforeAll(async () => {
  const broker = await startBroker({
    app: teamApp({
      topics: [messages, tasks, topic('photos', { files: ['photo'] })],
      handlers: { mail: { topic: 'messages', handle() {} } },
    }),
    httpPort: 0,
    logger: quietLogger('the broker'),
    config: {
      'odradek.websocket.rooms.only': false,
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'offsets.topic.num.partitions': '1',
      'odradek.rooms.peers.port': 0,
      'odradek.rooms.peers.secret': randomBytes(16).toString('hex'),
      'group.initial.rebalance.delay.ms': 0,
      'quota.window.num': '2',
    },
  });
  try {
    // A bridge has its metrics also while the database does not answer.
    const silent = { totalCount: 0, connect: () => new Promise<never>(() => {}) };
    await using _ = postgres(silent).bridge(broker);
    await using bus = await broker.connect();
    const fail = (): never => {
      throw new Error('on purpose');
    };
    const kind = durable('order', createMachine({ on: { fail: { actions: fail } } }), {
      partitions: 1,
    });
    await using actors = await host(bus, [kind], { isAlone: true, onError: () => {} });
    for (const type of ['look', 'fail']) await kind.get(bus, 'one').send({ type });
    await actors.settled();
    const has = async (name: string): Promise<boolean> => {
      text = (await (await fetch(`${broker.url}/metrics`)).text()) + actors.metrics();
      return text.includes(`\n${name}{`);
    };
    await bus.admin.createTopic({ name: 'jobs', partitions: 1 });
    await bus.send('jobs', { value: 1 });
    for await (const message of bus.queue('jobs', { group: 'workers', from: 'earliest' })) {
      message.reject();
      break;
    }
    for (const value of [2, 3]) await bus.send('jobs', { value });
    await bus.admin.setGroupOffsets('readers', [{ topic: 'jobs', partition: 0, offset: 1 }]);
    await createLink(bus.cluster, {
      name: 'old',
      direction: 'from',
      addresses: [broker.brokers],
      topics: ['absent'],
      groups: [],
      settings: new Map(),
    });
    await until(async () => (await has('kafka_link_stalled')) && text.includes('{link="old"} 1'));
    await has('kafka_group_lag');
    ofGroup = text;
    await until(() => has('kafka_share_group_given_up_records_total'));
    await bus.admin.alterQuotas({ user: null }, { producer_byte_rate: 10_000 });
    await until(async () => {
      await bus.send('jobs', { value: randomBytes(15_000).toString('base64') });
      return has('kafka_client_throttled_seconds_total');
    });
  } finally {
    await broker.stop();
  }
  for (const [, name, labels = ''] of text.matchAll(/^(\w+)(\{.*\})? /gm))
    served.set(name!, all(labels, /(\w+)="/g));
});

// After a change of the metrics, run this file with `--update`, and then `npm run generate`.
it('the reference is generated from exactly the served metrics', async () => {
  const lines = [...text.matchAll(/^# HELP (\w+) (.*)\n# TYPE \1 (\w+)$/gm)].map(
    ([, name, help, type]) => {
      const labels = served.get(name!) ?? served.get(`${name}_sum`)!;
      return `${JSON.stringify({ name, type, labels, help })}\n`;
    },
  );
  expect(lines).toHaveLength(all(text, /^# TYPE (\w+)/gm).length);
  await expect(lines.toSorted().join('')).toMatchFileSnapshot(
    '../../scripts/generate/figures/metrics.jsonl',
  );
});

it('counts the lag of a group, and the steps of actors', () => {
  expect(ofGroup).toContain(
    'kafka_group_committed_offset{group="readers",topic="jobs",partition="0"} 1\n',
  );
  expect(ofGroup).toContain('kafka_group_lag{group="readers",topic="jobs",partition="0"} 2\n');
  expect(text).toContain('odradek_actors{kind="order"} 1\n');
  expect(text).toContain('odradek_actors_steps_total{kind="order"} 2\n');
  expect(text).toContain('odradek_actors_set_aside_total{kind="order"} 1\n');
});

it('the alerts and the dashboard name only served metrics', () => {
  const names = namesIn(
    ['metrics.md', 'alerts.yaml', 'grafana-dashboard.json']
      .map((name) => read(`operating/${name}`))
      .join(),
  );
  expect(names).not.toEqual([]);
  expect(names.filter((name) => !served.has(name))).toEqual([]);
});

it('each query of the dashboard uses only labels of its metric', () => {
  const { panels } = JSON.parse(read('operating/grafana-dashboard.json')) as {
    panels: { targets: { expr: string; legendFormat?: string }[] }[];
  };
  for (const { expr, legendFormat = '' } of panels.flatMap(({ targets }) => targets)) {
    const used = [
      ...all(expr, /(?:by|on) \((.*?)\)/g).flatMap((list) => list.split(', ')),
      ...all(expr, /(\w+)[=!]~?=?"/g),
      ...all(legendFormat, /\{\{(\w+)\}\}/g),
    ];
    const known = [...OF_TARGET, ...namesIn(expr).flatMap((name) => served.get(name) ?? [])];
    expect({ expr, unknown: used.filter((it) => !known.includes(it)) }).toEqual({
      expr,
      unknown: [],
    });
    for (const filter of all(expr, /(api="\w+")/g)) expect(text).toContain(filter);
  }
});
