/**
 * Exports the requests and responses of all APIs. Each API has its own file, and the file name begins with the API key.
 * Bundlers leave out requests and responses that a program does not use.
 */
export * from './00-produce.ts';
export * from './01-fetch.ts';
export * from './02-list-offsets.ts';
export * from './03-metadata.ts';
export * from './08-offset-commit.ts';
export * from './09-offset-fetch.ts';
export * from './10-find-coordinator.ts';
export * from './11-join-group.ts';
export * from './12-heartbeat.ts';
export * from './13-leave-group.ts';
export * from './14-sync-group.ts';
export * from './15-describe-groups.ts';
export * from './16-list-groups.ts';
export * from './17-sasl-handshake.ts';
export * from './18-api-versions.ts';
export * from './19-create-topics.ts';
export * from './20-delete-topics.ts';
export * from './21-delete-records.ts';
export * from './22-init-producer-id.ts';
export * from './23-offset-for-leader-epoch.ts';
export * from './24-add-partitions-to-txn.ts';
export * from './25-add-offsets-to-txn.ts';
export * from './26-end-txn.ts';
export * from './27-write-txn-markers.ts';
export * from './28-txn-offset-commit.ts';
export * from './29-describe-acls.ts';
export * from './30-create-acls.ts';
export * from './31-delete-acls.ts';
export * from './32-describe-configs.ts';
export * from './33-alter-configs.ts';
export * from './34-alter-replica-log-dirs.ts';
export * from './35-describe-log-dirs.ts';
export * from './36-sasl-authenticate.ts';
export * from './37-create-partitions.ts';
export * from './38-create-delegation-token.ts';
export * from './39-renew-delegation-token.ts';
export * from './40-expire-delegation-token.ts';
export * from './41-describe-delegation-token.ts';
export * from './42-delete-groups.ts';
export * from './43-elect-leaders.ts';
export * from './44-incremental-alter-configs.ts';
export * from './45-alter-partition-reassignments.ts';
export * from './46-list-partition-reassignments.ts';
export * from './47-offset-delete.ts';
export * from './48-describe-client-quotas.ts';
export * from './49-alter-client-quotas.ts';
export * from './50-describe-user-scram-credentials.ts';
export * from './51-alter-user-scram-credentials.ts';
export * from './52-vote.ts';
export * from './53-begin-quorum-epoch.ts';
export * from './54-end-quorum-epoch.ts';
export * from './55-describe-quorum.ts';
export * from './56-alter-partition.ts';
export * from './57-update-features.ts';
export * from './59-fetch-snapshot.ts';
export * from './60-describe-cluster.ts';
export * from './61-describe-producers.ts';
export * from './62-broker-registration.ts';
export * from './63-broker-heartbeat.ts';
export * from './64-unregister-broker.ts';
export * from './65-describe-transactions.ts';
export * from './66-list-transactions.ts';
export * from './67-allocate-producer-ids.ts';
export * from './68-consumer-group-heartbeat.ts';
export * from './69-consumer-group-describe.ts';
export * from './71-get-telemetry-subscriptions.ts';
export * from './72-push-telemetry.ts';
export * from './73-assign-replicas-to-dirs.ts';
export * from './74-list-config-resources.ts';
export * from './75-describe-topic-partitions.ts';
export * from './76-share-group-heartbeat.ts';
export * from './77-share-group-describe.ts';
export * from './78-share-fetch.ts';
export * from './79-share-acknowledge.ts';
export * from './80-add-raft-voter.ts';
export * from './81-remove-raft-voter.ts';
export * from './82-update-raft-voter.ts';
export * from './83-initialize-share-group-state.ts';
export * from './84-read-share-group-state.ts';
export * from './85-write-share-group-state.ts';
export * from './86-delete-share-group-state.ts';
export * from './87-read-share-group-state-summary.ts';
export * from './90-describe-share-group-offsets.ts';
export * from './91-alter-share-group-offsets.ts';
export * from './92-delete-share-group-offsets.ts';
export { GiveUpReason, givenUp as givenUpField } from './given-up-fields.ts';
export * from './20100-open-tree-session.ts';
export * from './20101-renew-tree-session.ts';
export * from './20102-close-tree-session.ts';
export * from './20103-read-tree.ts';
export * from './20104-write-tree.ts';
export * from './20105-watch-tree.ts';
export * from './20106-describe-actors.ts';
export * from './20107-alter-link.ts';
export * from './20108-describe-links.ts';
export * from './20109-inspect-rooms.ts';
export {
  TreeChangeKind,
  TreeOpKind,
  TreeReadKind,
  TreeResult,
  TreeWatchScope,
} from './tree-fields.ts';
