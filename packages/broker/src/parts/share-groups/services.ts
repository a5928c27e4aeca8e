import { handlerUsing } from '../../handlers/handler.ts';
import type { GroupCoordinator } from '@odradek/coordinator/groups';
import type {
  parseSharePartitionKey,
  ShareGroupRequests,
  ShareStateClient,
  ShareStateCoordinator,
} from '@odradek/coordinator/share-groups';
import type { GroupServices } from '../groups/services.ts';
import type { Shares } from './delivery/shares.ts';

/** What this part adds to the broker's services. */
export interface ShareGroups {
  /** Stores the states of share partitions in the partitions of __share_group_state that this broker leads. */
  readonly shareStates: ShareStateCoordinator;
  /** Reads and writes the states of share partitions, wherever they are stored. */
  readonly sharePersister: ShareStateClient;
  /** The records that the members of share groups have, and their sessions. */
  readonly shares: Shares;
  /** Plugins find the requests of all kinds of groups in `groups`. */
  readonly groups: GroupCoordinator & { readonly shareGroups: ShareGroupRequests };
  /** Reads the key with which FindCoordinator names a share partition. */
  readonly parseSharePartitionKey: typeof parseSharePartitionKey;
}

export type ShareServices = GroupServices & ShareGroups;

export const handler = /*@__PURE__*/ handlerUsing<ShareServices>();
