/** Kafka's numbers for the fields of an entry in an access control list (ACL). */

export const ACL_OPERATIONS = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;

export const ACL_RESOURCE_TYPES = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

export const ACL_PATTERN_TYPES = { LITERAL: 3, PREFIXED: 4 } as const;

export const ACL_PERMISSIONS = { DENY: 2, ALLOW: 3 } as const;

/** In any of these fields of a filter: every value. */
export const ACL_ANY = 1;
/** As the pattern type of a filter: every ACL that applies to the resource name. */
export const ACL_MATCH = 2;
