import type { PartDeclaration } from '../../lifecycle/part.ts';
import { SHARE_STATE_TOPIC } from '../../replicas/internal-topics.ts';

/** Share groups (KIP-932): queues, their stored state, and dead letters. */
export const shareGroups: PartDeclaration = {
  name: 'shareGroups',
  apis: [
    [76, 1, 1], // ShareGroupHeartbeat
    [77, 1, 1], // ShareGroupDescribe
    [78, 1, 2], // ShareFetch
    [79, 1, 2], // ShareAcknowledge
    [83, 0, 0], // InitializeShareGroupState
    [84, 0, 0], // ReadShareGroupState
    [85, 0, 1], // WriteShareGroupState
    [86, 0, 0], // DeleteShareGroupState
    [87, 0, 1], // ReadShareGroupStateSummary
    [90, 0, 1], // DescribeShareGroupOffsets
    [91, 0, 0], // AlterShareGroupOffsets
    [92, 0, 0], // DeleteShareGroupOffsets
  ],
  needs: ['groups'],
  isWanted: ({ image }) => image.topics.has(SHARE_STATE_TOPIC),
  load: async () => (await import('./index.ts')).shareGroupsPart,
};
