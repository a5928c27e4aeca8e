/** What a topic is like in the cluster, and how that differs from the app's description. */
import type { Admin, Cluster, Keep } from '@odradek/client';
import { COPYING_MARK, MARKED_KEYS } from '@odradek/client/internals';
import type { App } from '../app/rules.ts';

const DAY_MS = 86_400_000;
/** For a batch's header, and the key and headers that the server adds. */
const BATCH_OVERHEAD_BYTES = 4096;
const USUAL_BATCH_BYTES_MAX = 1024 * 1024;
const KEYS = [
  'cleanup.policy',
  'delete.retention.ms',
  'retention.ms',
  'retention.bytes',
  'max.message.bytes',
  ...MARKED_KEYS,
];

export interface StoredTopic {
  readonly name: string;
  readonly id: string;
  readonly partitionCount: number;
  readonly isCompacted: boolean;
  readonly tombstonesMs: number;
  /** These two are Infinity if the topic deletes nothing for that reason. */
  readonly keptMs: number;
  readonly keptBytes: number;
  readonly batchBytes: number;
  /** Whether it has the settings that a move gives its copies until the switch. */
  readonly isBeingMoved: boolean;
}

export async function storedTopic(
  cluster: Cluster,
  admin: Admin,
  name: string,
): Promise<StoredTopic> {
  const { topicId, partitions } = await cluster.topic(name);
  const entries = await admin.describeConfig({ topic: name }, KEYS);
  const config = new Map(entries.map((entry) => [entry.name, entry.value ?? '']));
  const policy = config.get('cleanup.policy') ?? '';
  const limitOf = (key: string): number => {
    const limit = Number(config.get(key) || -1);
    return limit < 0 ? Infinity : limit;
  };
  const deletes = policy.includes('delete');
  return {
    name,
    id: topicId,
    partitionCount: partitions.length,
    isCompacted: policy.includes('compact'),
    tombstonesMs: Number(config.get('delete.retention.ms') ?? DAY_MS),
    keptMs: deletes ? limitOf('retention.ms') : Infinity,
    keptBytes: deletes ? limitOf('retention.bytes') : Infinity,
    batchBytes: limitOf('max.message.bytes'),
    isBeingMoved: MARKED_KEYS.some((key) =>
      entries.some((it) => it.name === key && it.isOverride && it.value === COPYING_MARK),
    ),
  };
}

export interface Difference {
  /**
   * - applied: it deletes nothing, so a server makes the change at its start.
   * - asked: it deletes records, so only the operator makes it.
   * - impossible: no server starts.
   */
  readonly kind: 'applied' | 'asked' | 'impossible';
  readonly text: string;
  readonly configs: Readonly<Record<string, string>>;
}

/** What the app's largest record needs, or 0 if that is usual. A cluster may allow less than is usual on purpose. */
export function batchBytesOf({ limits }: App): number {
  const bytes = limits.recordBytes + BATCH_OVERHEAD_BYTES;
  return bytes > USUAL_BATCH_BYTES_MAX ? bytes : 0;
}

export function differencesOf(
  stored: StoredTopic,
  keep: Keep | undefined,
  batchBytes: number,
): Difference[] {
  const differences: Difference[] = [];
  const add = (kind: Difference['kind'], text: string, key: string, value: unknown): void =>
    void differences.push({ kind, text, configs: { [key]: String(value) } });
  if (keep !== 'latest' && stored.isCompacted) {
    const text = `is compacted, so it would keep one event of each room: set cleanup.policy=delete, or declare it with keep: 'latest'`;
    add('impossible', text, 'cleanup.policy', 'delete');
  }
  if (keep === 'latest' && !stored.isCompacted)
    add('asked', 'it has rows, and keeps the replaced ones, too', 'cleanup.policy', 'compact');
  const wantedMs = typeof keep === 'object' ? keep.ms : Infinity;
  if (keep !== undefined && wantedMs !== stored.keptMs) {
    const text = `the app keeps records ${timeOf(wantedMs)}, and the topic ${timeOf(stored.keptMs)}`;
    const kind = wantedMs > stored.keptMs ? 'applied' : 'asked';
    add(kind, text, 'retention.ms', wantedMs === Infinity ? -1 : wantedMs);
  }
  if (typeof keep === 'string' && stored.keptBytes < Infinity) {
    const text = `the app keeps all records, and a partition ${stored.keptBytes} bytes`;
    add('applied', text, 'retention.bytes', -1);
  }
  if (batchBytes > stored.batchBytes) {
    const text = `the app's records need ${batchBytes} bytes, and the topic allows ${stored.batchBytes}`;
    add('applied', text, 'max.message.bytes', batchBytes);
  }
  return differences;
}

export const commandFor = (topic: string, configs: Difference['configs']): string =>
  `odradek config set --topic ${topic} ${Object.entries(configs)
    .map(([key, value]) => `${key}=${value}`)
    .join(' ')}`;

export function timeOf(ms: number): string {
  if (ms === Infinity) return 'forever';
  if (ms === 7 * DAY_MS) return 'for a week';
  return ms > DAY_MS && ms % DAY_MS === 0 ? `for ${ms / DAY_MS} days` : `for ${ms} ms`;
}
