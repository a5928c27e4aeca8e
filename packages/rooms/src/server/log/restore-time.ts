/** Asks the broker when `odradek restore` has last replaced its data. Nothing notes a restore by other means. */
import { Admin, type Cluster } from '@odradek/client';
import type { FollowedPartition } from './followed-partition.ts';

/** For so long after a restore, even a page's new write may name something that was lost. */
export const RECENT_RESTORE_MS = 7 * 86_400_000;

/** An Odradek broker gives the time of its restore as this setting of any topic. */
const RESTORED_KEY = 'odradek.restored.ms';
/** No restore is done within this time. */
const REUSE_MS = 1000;

interface Question {
  readonly askedMs: number;
  readonly answer: Promise<number>;
}

const lastQuestions = /*@__PURE__*/ new WeakMap<Cluster, Question>();

/** 0 if it never has. Any topic that exists serves. */
export async function askRestoredMs(cluster: Cluster, topic: string): Promise<number> {
  const entries = await new Admin(cluster).describeConfig({ topic }, [RESTORED_KEY]);
  return Number(entries.find(({ name }) => name === RESTORED_KEY)?.value ?? 0);
}

/** As `askRestoredMs`, for callers that may be many at once. */
export function restoredMsOf({ client: { cluster, topic } }: FollowedPartition): Promise<number> {
  const nowMs = cluster.host.clock.monotonicMs();
  const last = lastQuestions.get(cluster);
  if (last !== undefined && nowMs - last.askedMs < REUSE_MS) return last.answer;
  const answer = askRestoredMs(cluster, topic);
  lastQuestions.set(cluster, { askedMs: nowMs, answer });
  return answer;
}
