/** The rights that the APIs of this part need. */
import { onCluster, open } from './access/rules.ts';
import { Operation } from '../../security/acl.ts';

const { ALTER, DESCRIBE } = Operation;

export const securityRules = {
  SaslHandshake: open,
  SaslAuthenticate: open,
  DescribeAcls: onCluster(DESCRIBE),
  CreateAcls: onCluster(ALTER),
  DeleteAcls: onCluster(ALTER),
  DescribeUserScramCredentials: onCluster(DESCRIBE),
  AlterUserScramCredentials: onCluster(ALTER),
} as const;
