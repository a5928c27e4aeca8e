/**
 * Assigns the partitions of each topic separately: each member that subscribes to the topic gets a range of consecutive
 * partitions. The members are sorted by id, with static members first. If the partitions cannot be divided equally, the
 * members that come first in this order get one extra partition each. The Java client uses this assignor by default.
 */
import { compareMembers, noAssignment, withoutUserData } from './assignor.ts';
import type { Assignor } from './assignor.ts';

/** The assignor 'range'. */
export const rangeAssignor: Assignor = {
  name: 'range',
  isCooperative: false,
  ...withoutUserData,
  assign(partitionCounts, members) {
    const assignment = noAssignment(members);
    const sorted = [...members].sort(compareMembers);
    for (const [topic, count] of partitionCounts) {
      const subscribed = sorted.filter(({ topics }) => topics.includes(topic));
      if (subscribed.length === 0) continue;
      const share = Math.floor(count / subscribed.length);
      const extra = count % subscribed.length;
      let next = 0;
      for (const [index, { memberId }] of subscribed.entries()) {
        const end = next + share + (index < extra ? 1 : 0);
        for (; next < end; next += 1) assignment.get(memberId)?.push({ topic, partition: next });
      }
    }
    return assignment;
  },
};
