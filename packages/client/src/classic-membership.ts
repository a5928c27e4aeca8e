/** For a package that is a member of a classic group without consuming records. */
export { withoutUserData, type EncodedAssignor } from './consumer/assignors/assignor.ts';
export {
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  userDataOfAssignment,
} from './consumer/consumer-protocol.ts';
export { GroupCoordinator } from './consumer/group-coordinator.ts';
export { Membership, type PartitionOwner } from './consumer/membership.ts';
