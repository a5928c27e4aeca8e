/**
 * When a topic is moved between clusters (docs/operating/move.md), this module creates its copy in the target cluster. The copy
 * gets the partition count and the configuration overrides of the source topic. Overrides that are specific to Odradek,
 * or that the target cluster rejects, are left out.
 */
import { ErrorCode } from '@odradek/protocol';
import type { Admin } from '../admin/admin.ts';
import type { ConfigChange } from '../admin/configs.ts';
import { isForbiddenSetting } from '../admin/create-as-allowed.ts';
import type { TopicMetadata } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { MoveRefused } from './move-refused.ts';
import { COPYING_MARK, MARKED_KEYS, WHILE_COPYING, WHILE_COPYING_BEFORE } from './while-copying.ts';

type Configs = Readonly<Record<string, string>>;

/** Keys of Odradek's own, which mean nothing at another cluster. */
const OWN_PREFIX = 'odradek.';
const ERASE = 'odradek.erase.request';
const KAFKA_MESSAGE_BYTES = 1_048_588;

/** Until the switch, the copy's maximum batch size is raised to Kafka's default if the source has a smaller one. */
const SIZE = 'max.message.bytes';

async function ownConfigs(admin: Admin, topic: string): Promise<Configs> {
  const entries = (await admin.topicConfig(topic)).filter(
    ({ name, value, isOverride }) => isOverride && value !== null && !name.startsWith(OWN_PREFIX),
  );
  return Object.fromEntries(entries.map(({ name, value }) => [name, value!]));
}

/** Resolves with the topic at the source. */
export async function prepareTopic(
  source: Admin,
  target: Admin,
  name: string,
  notify: (text: string) => void,
): Promise<TopicMetadata> {
  const topic = await source.describeTopic(name);
  if (topic.isInternal)
    throw new MoveRefused(`${name} is an internal topic, which cannot be moved`);
  const partitions = topic.partitions.length;
  const existing = await target.describeTopic(name).catch((error: unknown) => {
    if (isError(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) return undefined;
    throw error;
  });
  if (existing !== undefined) {
    const found = existing.partitions.length;
    if (found === partitions) return topic;
    throw new MoveRefused(
      `${name} has ${partitions} partition(s) at the source, but ${found} at the target. Both need the same number`,
    );
  }
  const configs = await ownConfigs(source, name);
  const copying: Configs = {
    ...configs,
    ...WHILE_COPYING,
    ...(Number(configs[SIZE]) < KAFKA_MESSAGE_BYTES && { [SIZE]: String(KAFKA_MESSAGE_BYTES) }),
  };
  const refused = await refusedConfigs(target, name, copying);
  for (const [key, reason] of refused)
    notify(
      `${name}: the target does not accept ${key}=${copying[key]}, so it uses its own value (${reason})`,
    );
  const accepted = Object.entries(copying).filter(([key]) => !refused.has(key));
  const mark = refused.has(MARKED_KEYS[0]) ? await olderMark(target, name, notify) : {};
  await target.createTopic({
    name,
    partitions,
    configs: { ...Object.fromEntries(accepted), ...mark },
  });
  notify(`created ${name} at the target with ${partitions} partition(s)`);
  return topic;
}

/** For a target that does not accept the usual mark of an unfinished copy. */
async function olderMark(
  target: Admin,
  name: string,
  notify: (text: string) => void,
): Promise<Configs> {
  const mark = { [MARKED_KEYS[1]]: COPYING_MARK };
  if ((await refusedConfigs(target, name, mark)).size === 0) return mark;
  notify(
    `${name}: the copy cannot be marked as unfinished. Nothing stops a server of the app from starting at the target too early, and you have to check message.timestamp.type and ${SIZE} there after the move`,
  );
  return {};
}

/** The keys that the target does not accept, with its reasons. */
async function refusedConfigs(
  target: Admin,
  name: string,
  configs: Configs,
): Promise<ReadonlyMap<string, string>> {
  const refused = new Map<string, string>();
  const isAccepted = (some: Configs): Promise<string | undefined> =>
    target.createTopic({ name, partitions: 1, configs: some }, { validateOnly: true }).then(
      () => undefined,
      (error: unknown) => {
        if (isError(error, ErrorCode.INVALID_CONFIG)) return (error as Error).message;
        throw error;
      },
    );
  if ((await isAccepted(configs)) === undefined) return refused;
  for (const [key, value] of Object.entries(configs)) {
    const reason = await isAccepted({ [key]: value });
    if (reason !== undefined) refused.set(key, reason);
  }
  return refused;
}

/**
 * Gives the copy the configuration of the source for new records. If the move has not created the topic, the
 * configuration stays as it is.
 */
export async function finishTopic(source: Admin, target: Admin, name: string): Promise<void> {
  const copied = await ownConfigs(target, name);
  const isMarked =
    MARKED_KEYS.some((key) => copied[key] === COPYING_MARK) ||
    Object.entries(WHILE_COPYING_BEFORE).every(([key, value]) => copied[key] === value);
  if (!isMarked) return;
  const configs = await ownConfigs(source, name);
  const changes: Record<string, ConfigChange> = {};
  // The target may not know the keys that the copy lacks.
  for (const key of [...Object.keys(WHILE_COPYING), ...MARKED_KEYS, SIZE])
    if (key in copied) changes[key] = configs[key] ?? null;
  await target.alterConfig({ topic: name }, changes);
}

/**
 * The copy may have got records before the source erased them. It has their marks, too, but these need the setting. Marks name
 * offsets, so this is only for a topic that keeps those.
 */
export async function copyErasure(
  source: Admin,
  target: Admin,
  name: string,
  notify: (text: string) => void,
): Promise<void> {
  const request = (await source.topicConfig(name)).find((it) => it.name === ERASE)?.value ?? '-1';
  if (request === '-1') return;
  await target.alterConfig({ topic: name }, { [ERASE]: request }).catch((error: unknown) => {
    if (!isForbiddenSetting(error)) throw error;
    notify(
      `${name}: the target cannot erase records, so it may keep what the source has erased during the move`,
    );
  });
}

const isError = (error: unknown, code: number): boolean =>
  error instanceof BrokerError && error.code === code;
