import type { FollowedPartition } from '../log/followed-partition.ts';
import type { HandlerParts } from './open-writes.ts';

const REMEDY = 'compare what it has derived with the rows, or give it `previous` and a new name';
const MESSAGES = {
  expired:
    'a handler has missed records, because retention has removed them first: give the topic a longer `keep`',
  deletions: `a handler has missed deletions of rows, because compaction has removed them first: ${REMEDY}`,
  unknown: `a handler may have missed deletions of rows, because compaction has removed records that this server no longer knows: ${REMEDY}`,
};

export type Loss = keyof typeof MESSAGES;

/** `from` is the first offset that the handler would have needed. Its progress may pass that only when this has resolved. */
export function reportMissed(
  { services, calls, failures }: HandlerParts,
  log: FollowedPartition,
  from: number,
  loss: Loss = 'expired',
): Promise<void> {
  const { name: handler } = calls.handler;
  const { topic, partition } = log.client;
  services.warnings.warn(MESSAGES[loss], { handler, topic, partition, from }, handler);
  return failures.addMissed(log, from, MESSAGES[loss]);
}
