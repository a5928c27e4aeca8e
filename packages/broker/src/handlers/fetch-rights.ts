/**
 * Checks the right to read for a fetch. Its session can contain topics that the request does not name, and the right can
 * end while the request waits. So it is checked before each read, and again when the records leave.
 */
import { ErrorCode } from '@odradek/protocol';
import type { FetchTarget } from '../fetch/fetch-target.ts';
import { unreadable, type GatheredRead } from '../fetch/read-partitions.ts';
import type { FetchServices } from '../services.ts';
import type { RequestContext } from './handler.ts';
import { topicNameOf } from './partitions.ts';

type ReadRight = (target: FetchTarget) => boolean;

export const readRightOf = (broker: FetchServices, context: RequestContext): ReadRight => {
  const isReadable = broker.access.readableTopics(context, 'Fetch');
  return (target) => {
    const name = topicNameOf(broker, target);
    return name === undefined || isReadable?.(name) !== false;
  };
};

/** A read from the disk or from another broker takes time, in which the right can end. */
export const withoutForbidden = (
  reads: readonly GatheredRead[],
  targets: readonly FetchTarget[],
  mayRead: ReadRight,
): readonly GatheredRead[] =>
  reads.map((read, at) =>
    read.sizeBytes === 0 || mayRead(targets[at]!)
      ? read
      : unreadable(ErrorCode.TOPIC_AUTHORIZATION_FAILED),
  );
