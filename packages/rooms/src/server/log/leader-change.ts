/** Lets a request outlast the time in which a cluster replaces a broker that has died. */
import {
  BrokerError,
  ConnectionLost,
  NoBrokerReachable,
  RequestTimedOut,
  type Cluster,
} from '@odradek/client';
import { ErrorCode } from '@odradek/protocol';
import { retryPauseMs, type Changes } from '../waiting.ts';

/** Well above the time in which a cluster misses a broker and chooses new leaders. */
const CHANGE_MS_MAX = 30_000;
const PAUSE_MS_MAX = 500;

interface Asker {
  readonly client: { readonly cluster: Cluster };
  /** Its end rejects a request that waits for its next attempt. */
  readonly changes: Changes;
}

/** `request` must bear being repeated. A single broker has no successor, so there it runs once. */
export function despiteLeaderChange<T>(asker: Asker, request: () => Promise<T>): Promise<T> {
  return asker.client.cluster.nodeIds.length < 2 ? request() : repeat(asker, request);
}

async function repeat<T>({ client, changes }: Asker, request: () => Promise<T>): Promise<T> {
  const { clock, random } = client.cluster.host;
  const endMs = clock.monotonicMs() + CHANGE_MS_MAX;
  for (let failures = 1; ; failures++) {
    try {
      return await request();
    } catch (error) {
      if (!isOfLeaderChange(error) || clock.monotonicMs() >= endMs) throw error;
    }
    await changes.pause(retryPauseMs(random, failures, PAUSE_MS_MAX));
  }
}

/** Kafka also calls a damaged batch and a missing topic retriable, which no new leader mends. */
function isOfLeaderChange(error: unknown): boolean {
  if (error instanceof NoBrokerReachable) return error.retriable;
  if (!(error instanceof BrokerError))
    return error instanceof ConnectionLost || error instanceof RequestTimedOut;
  switch (error.code) {
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.LEADER_NOT_AVAILABLE:
    case ErrorCode.FENCED_LEADER_EPOCH:
    case ErrorCode.UNKNOWN_LEADER_EPOCH:
    case ErrorCode.OFFSET_NOT_AVAILABLE:
    case ErrorCode.REQUEST_TIMED_OUT:
      return true;
    default:
      return false;
  }
}
