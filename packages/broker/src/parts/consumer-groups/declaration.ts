import type { PartDeclaration } from '../../lifecycle/part.ts';

/** Groups whose partitions the broker assigns (KIP-848). */
export const consumerGroups: PartDeclaration = {
  name: 'consumerGroups',
  apis: [
    [68, 0, 1], // ConsumerGroupHeartbeat
    [69, 0, 1], // ConsumerGroupDescribe
  ],
  needs: ['groups'],
  load: async () => (await import('./index.ts')).consumerGroupsPart,
};
