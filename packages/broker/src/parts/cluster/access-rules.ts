/** The rights that the APIs of this part need. */
import { onCluster } from '../security/access/rules.ts';
import { Operation } from '../../security/acl.ts';

const { ALTER, DESCRIBE } = Operation;

export const clusterRules = {
  ElectLeaders: onCluster(ALTER, { refusesParts: true }),
  AlterPartitionReassignments: onCluster(ALTER, { refusesParts: true }),
  ListPartitionReassignments: onCluster(DESCRIBE),
  DescribeQuorum: onCluster(DESCRIBE),
  UpdateFeatures: onCluster(ALTER),
  UnregisterBroker: onCluster(ALTER),
  AddRaftVoter: onCluster(ALTER),
  RemoveRaftVoter: onCluster(ALTER),
} as const;
