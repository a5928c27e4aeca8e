import type { Part } from '../../lifecycle/part.ts';
import type { GroupServices } from '../groups/services.ts';
import { consumerGroupsHandlers } from './handlers/index.ts';

export const consumerGroupsPart: Part<GroupServices> = {
  handlers: consumerGroupsHandlers,
  start: () => ({}),
};

// A gateway uses these, too.
export { consumerGroupDescribe } from './handlers/69-consumer-group-describe.ts';
