/** The options of the methods of `Admin`, for `checkOptions`. */
import type { OptionTable } from '@odradek/ports/options';
import { OF_TOPIC, type TopicSettings } from '../bus/topic-settings.ts';
import type { PasswordOptions } from '../sasl/users.ts';
import type { AclFilter } from './acls.ts';
import type { GroupFilter } from './groups.ts';
import type { QuotaEntity } from './quotas.ts';
import type { NewTopic } from './topics.ts';

export const NEW_TOPIC: OptionTable<NewTopic> = {
  name: 'string',
  partitions: 'number',
  replicationFactor: 'number',
  assignments: 'list',
  configs: 'record',
  '*': OF_TOPIC,
};

export const DESCRIBED_TOPIC: OptionTable<TopicSettings & { name: string }> = {
  name: 'string',
  keep: ['string', 'object'],
  partitions: 'number',
  '*': OF_TOPIC,
};

export const GROUP_FILTER: OptionTable<GroupFilter> = { types: 'list', states: 'list' };

export const ACL_FILTER: OptionTable<AclFilter> = {
  resourceType: 'string',
  resourceName: 'string',
  patternType: 'string',
  principal: 'string',
  host: 'string',
  operation: 'string',
  permission: 'string',
};

export const PASSWORD_OPTIONS: OptionTable<PasswordOptions> = {
  mechanisms: 'list',
  iterations: 'number',
};

export const QUOTA_ENTITY: OptionTable<QuotaEntity> = {
  user: 'string',
  'client-id': 'string',
  ip: 'string',
};
