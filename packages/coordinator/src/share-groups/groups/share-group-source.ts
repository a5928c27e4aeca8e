/** Finds share groups in the partitions of __consumer_offsets that this broker leads. */
import { ErrorCode } from '@odradek/protocol';
import type { GroupKind } from '../../groups/group-kind.ts';
import type { GroupHost } from '../../groups/host.ts';
import type { Shards } from '../../groups/shards.ts';
import type { ShareGroupSource } from './share-group-requests.ts';
import type { ShareGroups } from './share-groups.ts';

export const shareGroupSource = (
  host: Pick<GroupHost, 'config'>,
  shards: Shards,
  kind: GroupKind<ShareGroups>,
): ShareGroupSource => ({
  groupsFor(groupId) {
    const { errorCode, shard } = shards.of(groupId);
    if (shard === undefined) return { errorCode, groups: undefined };
    const share = shard.families.of(kind);
    return share === undefined
      ? { errorCode: ErrorCode.UNSUPPORTED_VERSION, groups: undefined }
      : { errorCode: ErrorCode.NONE, groups: share };
  },
  refuseNewGroup(groupId) {
    if (shards.of(groupId).shard?.has(groupId) === true)
      return {
        errorCode: ErrorCode.GROUP_ID_NOT_FOUND,
        errorMessage: `Group ${groupId} is not a share group.`,
      };
    return shards.count((shard) => shard.size) >= host.config.limits.groupsMax
      ? {
          errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED,
          errorMessage: 'this broker has too many groups (odradek.max.groups)',
        }
      : undefined;
  },
});
