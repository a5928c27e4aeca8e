/** The group coordinator with offsets and classic groups, and without the other kinds of groups. */
export { defaultGroupConfig, defaultGroupLimits, NEW_MEMBER_JOIN_TIMEOUT_MS } from './config.ts';
export type { GroupConfig, GroupLimits } from './config.ts';
export { withoutTopics } from '../classic-groups/consumer-protocol.ts';
export type { ConsumerGroupConfig } from './consumer-group-config.ts';
export { CoordinatorLoadError } from '../shards/coordinator-load-error.ts';
export { groupMachine } from '../classic-groups/group.machine.ts';
export type { GroupEvent, GroupPhase } from '../classic-groups/group.machine.ts';
export type { RequestContext } from './messages.ts';
export { partitionFor } from '../shards/partition-for.ts';
export type { CommittedOffset, GroupMetadata } from './records/records.ts';
export type { RecordBytes, UnknownRecord } from '../shards/record-bytes.ts';
export { GroupCoordinator } from './group-coordinator.ts';
export type { GroupHost } from './host.ts';
export type { GroupKindName } from './records/codec.ts';
