import type { FollowedPartition } from '../log/followed-partition.ts';
import type { Services } from '../services.ts';

/** `from` is the first offset that the handler would have needed. */
export function warnOfMissed(
  { warnings }: Services,
  handler: string,
  { client: { topic, partition } }: FollowedPartition,
  from: number,
): void {
  warnings.warn(
    'a handler has missed records, because retention has removed them first: give the topic a longer `keep`',
    { handler, topic, partition, from },
    handler,
  );
}
