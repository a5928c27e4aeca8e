/** Takes members out of their consumer groups, so that the groups need not wait until their sessions end. */
import type { Cluster } from '../cluster/cluster.ts';
import { leaveGroupApi } from '../consumer/group-api.ts';
import { GroupCoordinator } from '../consumer/group-coordinator.ts';
import { withRetries } from '../errors/retry.ts';
import { describeGroup, type GroupMember } from './group-description.ts';
import { listGroups } from './groups.ts';

/** Static members stay, because their successors take their places. */
export async function removeMembers(
  cluster: Cluster,
  isGone: (member: GroupMember) => boolean,
): Promise<void> {
  for (const { groupId, state, type } of await listGroups(cluster, {})) {
    if (state === 'Empty' || type === 'share') continue;
    const members = (await describeGroup(cluster, groupId)).members
      .filter((member) => member.instanceId === null && isGone(member))
      .map(({ memberId }) => ({
        memberId,
        groupInstanceId: null,
        reason: 'its process has ended',
      }));
    if (members.length === 0) continue;
    const coordinator = new GroupCoordinator(cluster, groupId);
    await withRetries(cluster.host, cluster.retry, async () => {
      const { errorCode } = await coordinator.ask(leaveGroupApi, {
        groupId,
        memberId: '',
        members,
      });
      coordinator.check(errorCode, 'LeaveGroup');
    });
  }
}
