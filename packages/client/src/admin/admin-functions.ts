/**
 * Exports the functions that implement the methods of `Admin`. Web pages load this module lazily, when one of the
 * functions is first needed (when-used.ts).
 */
export { listUsers, removeUser, setPassword } from '../sasl/users.ts';
export { createAcls, deleteAcls, listAcls } from './acls.ts';
export { describeCluster, describeLogDirs, describeProducers } from './cluster-info.ts';
export { alterConfig, describeConfig, listConfigResources } from './configs.ts';
export { describeGroup } from './group-description.ts';
export {
  deleteGroup,
  deleteGroupOffsets,
  groupLag,
  listGroupOffsets,
  listGroups,
  setGroupOffsets,
} from './groups.ts';
export { listGivenUp } from '../queue/admin/given-up.ts';
export { addVoter, describeQuorum, removeVoter } from './quorum.ts';
export { alterQuotas, listQuotas } from './quotas.ts';
export {
  alterReassignments,
  electLeaders,
  listReassignments,
  unregisterBroker,
} from './replicas.ts';
export {
  deleteShareGroupOffsets,
  listShareGroupOffsets,
  setShareGroupOffsets,
} from '../queue/admin/share-groups.ts';
export { topicDifferences } from './topic-differences.ts';
export {
  createPartitions,
  createTopics,
  createTopicsOnce,
  deleteRecords,
  deleteTopics,
  listTopics,
} from './topics.ts';
