import { handlerUsing } from '../../handlers/handler.ts';
import type { GroupCoordinator } from '@odradek/coordinator/groups';
import type { BrokerServices } from '../../services.ts';

/** What this part adds to the broker's services. */
export interface Groups {
  readonly groups: GroupCoordinator;
}

export type GroupServices = BrokerServices & Groups;

export const handler = /*@__PURE__*/ handlerUsing<GroupServices>();
