/** A group coordinator that has all kinds of groups from its start. */
import { addConsumerGroups } from '../consumer-groups/consumer-kind.ts';
import type { ConsumerKindHost } from '../consumer-groups/consumer-kind.ts';
import type { ConsumerGroupRequests } from '../consumer-groups/consumer-group-requests.ts';
import type { HeartbeatContext, HeartbeatReply } from '../consumer-groups/messages.ts';
import { GroupCoordinator as ClassicCoordinator } from '../groups/group-coordinator.ts';
import type { GroupHost } from '../groups/host.ts';
import type {
  ConsumerGroupDescribeReply,
  ConsumerGroupDescribeRequest,
  ConsumerGroupHeartbeatRequest,
} from '../groups/messages.ts';
import type { ShareGroupRequests } from '../share-groups/groups/share-group-requests.ts';
import { addShareGroups, type ShareKindHost } from '../share-groups/groups/share-kind.ts';

/** The services that the broker provides to its group coordinator. */
export interface CoordinatorHost extends GroupHost, ConsumerKindHost, ShareKindHost {}

/** Coordinates classic groups, consumer groups that use the new protocol (KIP-848), and share groups (KIP-932). */
export class GroupCoordinator extends ClassicCoordinator {
  readonly #consumers: ConsumerGroupRequests;
  /** Answers the requests for share groups (KIP-932). */
  readonly shareGroups: ShareGroupRequests;

  constructor(host: CoordinatorHost) {
    super(host);
    this.#consumers = addConsumerGroups(this, host);
    this.shareGroups = addShareGroups(this, host);
  }

  /** The only request of a member of a consumer group. Resolves when its effect is committed. */
  consumerGroupHeartbeat(
    request: ConsumerGroupHeartbeatRequest,
    context: HeartbeatContext,
  ): Promise<HeartbeatReply> {
    return this.#consumers.heartbeat(request, context);
  }

  consumerGroupDescribe(request: ConsumerGroupDescribeRequest): ConsumerGroupDescribeReply {
    return this.#consumers.describe(request);
  }
}
