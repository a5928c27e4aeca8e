import type { FollowedPartition } from '../log/followed-partition.ts';
import type { HandlerParts } from './open-writes.ts';

const MISSED =
  'a handler has missed records, because retention has removed them first: give the topic a longer `keep`';

/** `from` is the first offset that the handler would have needed. Its progress may pass that only when this has resolved. */
export function reportMissed(
  { services, calls, failures }: HandlerParts,
  log: FollowedPartition,
  from: number,
): Promise<void> {
  const { name: handler } = calls.handler;
  const { topic, partition } = log.client;
  services.warnings.warn(MISSED, { handler, topic, partition, from }, handler);
  return failures.addMissed(log, from, MISSED);
}
