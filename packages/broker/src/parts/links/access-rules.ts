/** The rights that the APIs of this part need. */
import { onCluster } from '../security/access/rules.ts';
import { Operation } from '../../security/acl.ts';

const { ALTER, DESCRIBE } = Operation;

export const linksRules = {
  AlterLink: onCluster(ALTER),
  DescribeLinks: onCluster(DESCRIBE),
} as const;
