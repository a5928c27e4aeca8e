/**
 * The interface through which a follower sends requests to the leader. Brokers implement the interface with a network
 * connection. Tests implement it with a queue.
 */
import type {
  FetchResponse,
  Input,
  OffsetForLeaderEpochResponse,
  fetchRequest,
  offsetForLeaderEpochRequest,
} from '@odradek/protocol';

export interface LeaderLink {
  /** Rejects if there is no answer within a time limit. The leader may have processed the request nevertheless. */
  fetch(request: Input<typeof fetchRequest>): Promise<FetchResponse>;
  offsetsForLeaderEpoch(
    request: Input<typeof offsetForLeaderEpochRequest>,
  ): Promise<OffsetForLeaderEpochResponse>;
}
