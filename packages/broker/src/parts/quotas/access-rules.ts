/** The rights that the APIs of this part need. */
import { onCluster } from '../security/access/rules.ts';
import { Operation } from '../../security/acl.ts';

const { DESCRIBE_CONFIGS, ALTER_CONFIGS } = Operation;

export const quotasRules = {
  DescribeClientQuotas: onCluster(DESCRIBE_CONFIGS),
  AlterClientQuotas: onCluster(ALTER_CONFIGS),
} as const;
