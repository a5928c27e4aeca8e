/** Short names for the request and response types of ConsumerGroupHeartbeat and ConsumerGroupDescribe. */
import type {
  consumerGroupDescribeResponse,
  consumerGroupHeartbeatResponse,
  Input,
} from '@odradek/protocol';
import type { RequestContext } from '../groups/messages.ts';

export type {
  ConsumerGroupDescribeRequest as DescribeRequest,
  ConsumerGroupHeartbeatRequest as HeartbeatRequest,
} from '@odradek/protocol';

export type HeartbeatReply = Input<typeof consumerGroupHeartbeatResponse>;
export type DescribeReply = Input<typeof consumerGroupDescribeResponse>;
export type DescribedGroup = DescribeReply['groups'][number];

export interface HeartbeatContext extends RequestContext {
  /** Patterns select only topics that the client may describe. */
  maySee(topic: string): boolean;
}
