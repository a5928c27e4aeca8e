/**
 * ConsumerGroupHeartbeat: a member of a consumer group joins, renews its session, gets its partitions, or leaves. In
 * groups that use this API, the broker assigns the partitions to the members (KIP-848).
 */
import {
  ErrorCode,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
} from '@odradek/protocol';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { memberContext } from '../../groups/handlers/member-context.ts';
import { handler } from '../services.ts';

export const consumerGroupHeartbeat = handler({
  name: 'ConsumerGroupHeartbeat',
  request: consumerGroupHeartbeatRequest,
  response: consumerGroupHeartbeatResponse,
  versions: [0, 1],
  handle(broker, request, context) {
    const protocols = broker.settings.broker['group.coordinator.rebalance.protocols'];
    if (!protocols.includes('consumer'))
      return refuse(
        ErrorCode.UNSUPPORTED_VERSION,
        'group.coordinator.rebalance.protocols does not contain consumer',
      );
    // The access rule hides such topics from the member anyway. If they were assigned to it, nobody would read them.
    const maySee = (name: string): boolean =>
      broker.access.mayDo(context, Operation.DESCRIBE, { type: ResourceType.TOPIC, name });
    return broker.groups.consumerGroupHeartbeat(request, { ...memberContext(context), maySee });
  },
});

const refuse = (errorCode: ErrorCode, errorMessage: string | null) => ({
  errorCode,
  errorMessage,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
});
