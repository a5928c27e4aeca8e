import type { Part } from '../../lifecycle/part.ts';
import type { BrokerServices } from '../../services.ts';
import { administrationHandlers } from './handlers/index.ts';
import { unservedHandlers } from './handlers/unserved.ts';

export const administrationPart: Part<BrokerServices> = {
  handlers: [...administrationHandlers, ...unservedHandlers],
  start: () => ({}),
};

// A gateway uses these, too.
export { describeResource } from './handlers/32-describe-configs.ts';
export { askRoomServer } from './handlers/20109-inspect-rooms.ts';
export { unservedHandlers } from './handlers/unserved.ts';
