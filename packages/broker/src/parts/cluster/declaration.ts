import type { PartDeclaration } from '../../lifecycle/part.ts';

/** Connections to other brokers, replication, elections, reassignments and voters. */
export const cluster: PartDeclaration = {
  name: 'cluster',
  apis: [
    [43, 0, 2], // ElectLeaders
    [45, 0, 1], // AlterPartitionReassignments
    [46, 0, 0], // ListPartitionReassignments
    [55, 0, 2], // DescribeQuorum
    [57, 0, 2], // UpdateFeatures
    [64, 0, 0], // UnregisterBroker
    [80, 0, 1], // AddRaftVoter
    [81, 0, 0], // RemoveRaftVoter
  ],
  load: async () => (await import('./index.ts')).clusterPart,
};
