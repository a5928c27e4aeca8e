/**
 * Selects the APIs that a node serves if it is only a controller (`process.roles=controller`) and not a broker. Such a
 * node votes in the metadata quorum and can become its leader. The node is not registered as a broker, has no
 * partitions, and is not in the clients' metadata.
 */
import { ApiKey } from '@odradek/protocol';

/** The APIs that Kafka offers on a controller's listener. Clients use them to administer the cluster. */
export const CONTROLLER_KEYS: ReadonlySet<number> = new Set([
  ApiKey.ApiVersions,
  ApiKey.SaslHandshake,
  ApiKey.SaslAuthenticate,
  ApiKey.CreateTopics,
  ApiKey.DeleteTopics,
  ApiKey.CreatePartitions,
  ApiKey.DescribeAcls,
  ApiKey.CreateAcls,
  ApiKey.DeleteAcls,
  ApiKey.DescribeConfigs,
  ApiKey.AlterConfigs,
  ApiKey.IncrementalAlterConfigs,
  ApiKey.DescribeUserScramCredentials,
  ApiKey.AlterUserScramCredentials,
  ApiKey.DescribeClientQuotas,
  ApiKey.AlterClientQuotas,
  ApiKey.ElectLeaders,
  ApiKey.AlterPartitionReassignments,
  ApiKey.ListPartitionReassignments,
  ApiKey.DescribeQuorum,
  ApiKey.DescribeCluster,
  ApiKey.UnregisterBroker,
  ApiKey.UpdateFeatures,
  ApiKey.AddRaftVoter,
  ApiKey.RemoveRaftVoter,
]);
