/** Short aliases for the request and response types of the share group APIs in `@odradek/protocol`. */
import type {
  alterShareGroupOffsetsResponse,
  deleteShareGroupOffsetsResponse,
  describeShareGroupOffsetsResponse,
  Input,
  shareGroupDescribeResponse,
  shareGroupHeartbeatResponse,
} from '@odradek/protocol';

export type {
  AlterShareGroupOffsetsRequest as AlterOffsetsRequest,
  DeleteShareGroupOffsetsRequest as DeleteOffsetsRequest,
  DescribeShareGroupOffsetsRequest as DescribeOffsetsRequest,
  ShareGroupDescribeRequest as DescribeRequest,
  ShareGroupHeartbeatRequest as HeartbeatRequest,
} from '@odradek/protocol';

export type HeartbeatReply = Input<typeof shareGroupHeartbeatResponse>;
export type DescribeReply = Input<typeof shareGroupDescribeResponse>;
export type DescribedGroup = DescribeReply['groups'][number];
export type DescribeOffsetsReply = Input<typeof describeShareGroupOffsetsResponse>;
export type AlterOffsetsReply = Input<typeof alterShareGroupOffsetsResponse>;
export type DeleteOffsetsReply = Input<typeof deleteShareGroupOffsetsResponse>;
