import type { ConsumerGroupRequests } from '@odradek/coordinator/consumer-groups';
import type { GroupCoordinator } from '@odradek/coordinator/groups';
import { handlerUsing } from '../../handlers/handler.ts';
import type { GroupServices } from '../groups/services.ts';

/** What this part adds to the broker's services. Plugins find the requests of all kinds of groups in `groups`. */
export interface ConsumerGroups {
  readonly groups: GroupCoordinator & {
    readonly consumerGroupHeartbeat: ConsumerGroupRequests['heartbeat'];
    readonly consumerGroupDescribe: ConsumerGroupRequests['describe'];
  };
}

export type ConsumerGroupServices = GroupServices & ConsumerGroups;

export const handler = /*@__PURE__*/ handlerUsing<ConsumerGroupServices>();
