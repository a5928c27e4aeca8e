/**
 * To check that the simulator finds bugs, tests insert "known bugs" into Odradek's source code on purpose
 * (known-bug.ts). This file lists all of them, and exports the functions that insert one into a source file.
 */
import { BROKER_BUGS } from './broker.ts';
import { CONSUMER_GROUP_BUGS } from './consumer-groups.ts';
import { COORDINATOR_BUGS } from './coordinator.ts';
import { JOURNAL_BUGS } from './journal.ts';
import type { KnownBug } from './known-bug.ts';
import { LOG_BUGS } from './log.ts';
import { QUORUM_BUGS } from './quorum.ts';
import { REPLICATION_BUGS } from './replication.ts';
import { SHARE_GROUP_BUGS } from './share-groups.ts';

export { ACTOR_BUGS } from './actors.ts';
export { DEVICE_BUGS } from './devices.ts';
export { FILE_BUGS } from './files.ts';
export { RELEASE_BUGS } from './releases.ts';
export { RESTORE_BUGS } from './restores.ts';
export { ROOM_BUGS } from './rooms.ts';
export { applyEdits, occurrencesOf } from './source-edits.ts';
export type { KnownBug, SourceEdit } from './known-bug.ts';

export const KNOWN_BUGS: readonly KnownBug[] = [
  ...LOG_BUGS,
  ...JOURNAL_BUGS,
  ...REPLICATION_BUGS,
  ...BROKER_BUGS,
  ...QUORUM_BUGS,
  ...COORDINATOR_BUGS,
  ...CONSUMER_GROUP_BUGS,
  ...SHARE_GROUP_BUGS,
];
