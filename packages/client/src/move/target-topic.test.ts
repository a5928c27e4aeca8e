/** Tests the settings of a copy at targets that know fewer keys than Odradek. */
import { ErrorCode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import type { Admin } from '../admin/admin.ts';
import { BrokerError } from '../errors/errors.ts';
import { finishTopic, prepareTopic } from './target-topic.ts';
import { COPYING_MARK, WHILE_COPYING_BEFORE } from './while-copying.ts';

type Configs = Record<string, string | null>;

const AT_SOURCE = { 'message.timestamp.type': 'LogAppendTime', 'max.message.bytes': '1000' };

/** A cluster with at most one topic. */
function clusterOf(unknownKeys: RegExp, initial?: Configs) {
  let stored = initial;
  const check = (configs: Configs): void => {
    if (Object.keys(configs).some((key) => unknownKeys.test(key)))
      throw new BrokerError(ErrorCode.INVALID_CONFIG, {});
  };
  const configs = (): Configs =>
    Object.fromEntries(Object.entries(stored!).filter(([, value]) => value !== null));
  const admin = {
    async describeTopic() {
      if (stored === undefined) throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, {});
      return { partitions: [{}] };
    },
    topicConfig: async () =>
      Object.entries(configs()).map(([name, value]) => ({ name, value, isOverride: true })),
    async createTopic(topic: { configs: Configs }, { validateOnly = false } = {}) {
      check(topic.configs);
      if (!validateOnly) stored = topic.configs;
    },
    async alterConfig(_: unknown, changes: Configs) {
      check(changes);
      stored = { ...stored, ...changes };
    },
  };
  return { admin: admin as unknown as Admin, configs };
}

const source = clusterOf(/^$/, AT_SOURCE).admin;

it.each([
  ['Kafka 4', /difference/],
  ['Kafka 3.5', /before|after/],
])('marks a copy at %s, and gives it the settings of the source in the end', async (_, unknown) => {
  const target = clusterOf(unknown);
  await prepareTopic(source, target.admin, 'orders', () => {});
  expect(Object.values(target.configs())).toContain(COPYING_MARK);
  await finishTopic(source, target.admin, 'orders');
  expect(target.configs()).toEqual(AT_SOURCE);
});

it('says so if the target accepts no mark', async () => {
  const notices: string[] = [];
  const target = clusterOf(/max\.ms/);
  await prepareTopic(source, target.admin, 'orders', (text) => notices.push(text));
  expect(notices).toContainEqual(expect.stringContaining('cannot be marked as unfinished'));
});

it('finishes a copy that release 0.3.0 has begun', async () => {
  const target = clusterOf(/difference/, {
    ...WHILE_COPYING_BEFORE,
    'max.message.bytes': '1048588',
  });
  await finishTopic(source, target.admin, 'orders');
  expect(target.configs()).toEqual(AT_SOURCE);
});
