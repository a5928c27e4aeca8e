/** Lists all APIs that this broker supports and advertises. The file unserved.ts lists Kafka's other APIs. */
import type { Handler } from '../handlers/handler.ts';
import { produce } from '../handlers/00-produce.ts';
import { fetch } from '../handlers/01-fetch.ts';
import { listOffsets } from '../handlers/02-list-offsets.ts';
import { metadata } from '../handlers/03-metadata.ts';
import { offsetCommit } from './groups/handlers/08-offset-commit.ts';
import { offsetFetch } from './groups/handlers/09-offset-fetch.ts';
import { findCoordinator } from './groups/handlers/10-find-coordinator.ts';
import { joinGroup } from './groups/handlers/11-join-group.ts';
import { heartbeat } from './groups/handlers/12-heartbeat.ts';
import { leaveGroup } from './groups/handlers/13-leave-group.ts';
import { syncGroup } from './groups/handlers/14-sync-group.ts';
import { describeGroups } from './groups/handlers/15-describe-groups.ts';
import { listGroups } from './groups/handlers/16-list-groups.ts';
import { saslHandshake } from './security/handlers/17-sasl-handshake.ts';
import { apiVersions } from '../handlers/18-api-versions.ts';
import { createTopics } from '../handlers/19-create-topics.ts';
import { deleteTopics } from './administration/handlers/20-delete-topics.ts';
import { deleteRecords } from './administration/handlers/21-delete-records.ts';
import { initProducerId } from '../handlers/22-init-producer-id.ts';
import { offsetForLeaderEpoch } from '../handlers/23-offset-for-leader-epoch.ts';
import { addPartitionsToTxn } from './transactions/handlers/24-add-partitions-to-txn.ts';
import { addOffsetsToTxn } from './transactions/handlers/25-add-offsets-to-txn.ts';
import { endTxn } from './transactions/handlers/26-end-txn.ts';
import { writeTxnMarkers } from './transactions/handlers/27-write-txn-markers.ts';
import { txnOffsetCommit } from './transactions/handlers/28-txn-offset-commit.ts';
import { describeAcls } from './security/handlers/29-describe-acls.ts';
import { createAcls } from './security/handlers/30-create-acls.ts';
import { deleteAcls } from './security/handlers/31-delete-acls.ts';
import { describeConfigs } from './administration/handlers/32-describe-configs.ts';
import { alterConfigs } from './administration/handlers/33-alter-configs.ts';
import { describeLogDirs } from './administration/handlers/35-describe-log-dirs.ts';
import { saslAuthenticate } from './security/handlers/36-sasl-authenticate.ts';
import { createPartitions } from './administration/handlers/37-create-partitions.ts';
import { deleteGroups } from './groups/handlers/42-delete-groups.ts';
import { electLeaders } from './cluster/handlers/43-elect-leaders.ts';
import { incrementalAlterConfigs } from './administration/handlers/44-incremental-alter-configs.ts';
import { alterPartitionReassignments } from './cluster/handlers/45-alter-partition-reassignments.ts';
import { listPartitionReassignments } from './cluster/handlers/46-list-partition-reassignments.ts';
import { offsetDelete } from './groups/handlers/47-offset-delete.ts';
import { describeClientQuotas } from './quotas/handlers/48-describe-client-quotas.ts';
import { alterClientQuotas } from './quotas/handlers/49-alter-client-quotas.ts';
import { describeUserScramCredentials } from './security/handlers/50-describe-user-scram-credentials.ts';
import { alterUserScramCredentials } from './security/handlers/51-alter-user-scram-credentials.ts';
import { describeQuorum } from './cluster/handlers/55-describe-quorum.ts';
import { updateFeatures } from './cluster/handlers/57-update-features.ts';
import { describeCluster } from './administration/handlers/60-describe-cluster.ts';
import { describeProducers } from './administration/handlers/61-describe-producers.ts';
import { unregisterBroker } from './cluster/handlers/64-unregister-broker.ts';
import { describeTransactions } from './transactions/handlers/65-describe-transactions.ts';
import { listTransactions } from './transactions/handlers/66-list-transactions.ts';
import { consumerGroupHeartbeat } from './consumer-groups/handlers/68-consumer-group-heartbeat.ts';
import { consumerGroupDescribe } from './consumer-groups/handlers/69-consumer-group-describe.ts';
import { listConfigResources } from './administration/handlers/74-list-config-resources.ts';
import { describeTopicPartitions } from './administration/handlers/75-describe-topic-partitions.ts';
import { shareGroupHeartbeat } from './share-groups/handlers/76-share-group-heartbeat.ts';
import { shareGroupDescribe } from './share-groups/handlers/77-share-group-describe.ts';
import { shareFetch } from './share-groups/handlers/78-share-fetch.ts';
import { shareAcknowledge } from './share-groups/handlers/79-share-acknowledge.ts';
import { addRaftVoter } from './cluster/handlers/80-add-raft-voter.ts';
import { removeRaftVoter } from './cluster/handlers/81-remove-raft-voter.ts';
import { initializeShareGroupState } from './share-groups/handlers/83-initialize-share-group-state.ts';
import { readShareGroupState } from './share-groups/handlers/84-read-share-group-state.ts';
import { writeShareGroupState } from './share-groups/handlers/85-write-share-group-state.ts';
import { deleteShareGroupState } from './share-groups/handlers/86-delete-share-group-state.ts';
import { readShareGroupStateSummary } from './share-groups/handlers/87-read-share-group-state-summary.ts';
import { describeShareGroupOffsets } from './share-groups/handlers/90-describe-share-group-offsets.ts';
import { alterShareGroupOffsets } from './share-groups/handlers/91-alter-share-group-offsets.ts';
import { deleteShareGroupOffsets } from './share-groups/handlers/92-delete-share-group-offsets.ts';
import { openTreeSession } from './tree/handlers/20100-open-tree-session.ts';
import { renewTreeSession } from './tree/handlers/20101-renew-tree-session.ts';
import { closeTreeSession } from './tree/handlers/20102-close-tree-session.ts';
import { readTree } from './tree/handlers/20103-read-tree.ts';
import { writeTree } from './tree/handlers/20104-write-tree.ts';
import { watchTree } from './tree/handlers/20105-watch-tree.ts';
import { describeActors } from './administration/handlers/20106-describe-actors.ts';
import { alterLink } from './links/handlers/20107-alter-link.ts';
import { describeLinks } from './links/handlers/20108-describe-links.ts';

export const handlers = [
  produce,
  fetch,
  listOffsets,
  metadata,
  offsetCommit,
  offsetFetch,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  describeGroups,
  listGroups,
  saslHandshake,
  apiVersions,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  offsetForLeaderEpoch,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  writeTxnMarkers,
  txnOffsetCommit,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  alterConfigs,
  describeLogDirs,
  saslAuthenticate,
  createPartitions,
  deleteGroups,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  offsetDelete,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
  describeQuorum,
  updateFeatures,
  describeCluster,
  describeProducers,
  unregisterBroker,
  describeTransactions,
  listTransactions,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  listConfigResources,
  describeTopicPartitions,
  shareGroupHeartbeat,
  shareGroupDescribe,
  shareFetch,
  shareAcknowledge,
  addRaftVoter,
  removeRaftVoter,
  initializeShareGroupState,
  readShareGroupState,
  writeShareGroupState,
  deleteShareGroupState,
  readShareGroupStateSummary,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
  openTreeSession,
  renewTreeSession,
  closeTreeSession,
  readTree,
  writeTree,
  watchTree,
  describeActors,
  alterLink,
  describeLinks,
] as const satisfies readonly Handler[];

export type ServedApiName = (typeof handlers)[number]['name'];
