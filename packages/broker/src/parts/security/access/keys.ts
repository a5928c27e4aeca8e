/** Settings for authorization: which user may do what. The ACLs themselves are in the cluster's metadata. */
import { parseSuperUsers } from '../../../security/principal.ts';
import { boolean, oneOf, string } from '../../../config/key.ts';
import type { Validator } from '../../../config/key.ts';

/** Apache Kafka's authorizer for KRaft. Any other class would be Java code. */
const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

const principals: Validator = {
  check(value) {
    try {
      parseSuperUsers(value as string);
      return undefined;
    } catch (error) {
      return (error as Error).message;
    }
  },
  text: 'User:NAME;...',
};

export const authorizationKeys = {
  'authorizer.class.name': string(null, {
    importance: 'low',
    valid: oneOf([STANDARD_AUTHORIZER]),
    doc: 'The broker refuses requests that no ACL allows if this key is set or if at least one ACL exists. Otherwise every client may do everything. Only the full class name of StandardAuthorizer is accepted, because the broker cannot load Java classes.',
  }),
  'super.users': string('', {
    importance: 'high',
    valid: principals,
    doc: 'Principals that may do everything, separated by semicolons, such as User:admin;User:CN=broker,O=Example. All brokers of a cluster need the same value.',
  }),
  'allow.everyone.if.no.acl.found': boolean(false, {
    doc: 'Whether everyone may use a resource for which no ACL exists. By default only super users may use it.',
  }),
} as const;
