import type { PartDeclaration } from '../../lifecycle/part.ts';

/** Requests of tools: configurations, descriptions and deletions. */
export const administration: PartDeclaration = {
  name: 'administration',
  apis: [
    [20, 1, 6], // DeleteTopics
    [21, 0, 2], // DeleteRecords
    [32, 1, 4], // DescribeConfigs
    [33, 0, 2], // AlterConfigs
    [34, 1, 2], // AlterReplicaLogDirs
    [35, 1, 5], // DescribeLogDirs
    [37, 0, 3], // CreatePartitions
    [44, 0, 1], // IncrementalAlterConfigs
    [60, 0, 2], // DescribeCluster
    [61, 0, 0], // DescribeProducers
    [74, 0, 1], // ListConfigResources
    [75, 0, 0], // DescribeTopicPartitions
    [20106, 0, 0], // DescribeActors
    [20109, 0, 0], // InspectRooms
  ],
  // Delegation tokens and telemetry.
  refusedApis: [38, 39, 40, 41, 71, 72],
  load: async () => (await import('./index.ts')).administrationPart,
};
