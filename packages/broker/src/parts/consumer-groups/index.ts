import { addConsumerGroups } from '@odradek/coordinator/consumer-groups';
import type { Part } from '../../lifecycle/part.ts';
import type { GroupServices } from '../groups/services.ts';
import { consumerGroupsHandlers } from './handlers/index.ts';
import type { ConsumerGroups } from './services.ts';

export const consumerGroupsPart: Part<GroupServices, ConsumerGroups> = {
  handlers: consumerGroupsHandlers,
  start({ groups }, host) {
    const requests = addConsumerGroups(groups, host);
    return {
      services: {
        groups: Object.assign(groups, {
          consumerGroupHeartbeat: requests.heartbeat.bind(requests),
          consumerGroupDescribe: requests.describe.bind(requests),
        }),
      },
    };
  },
};

// A gateway uses these, too.
export { consumerGroupDescribe } from './handlers/69-consumer-group-describe.ts';
