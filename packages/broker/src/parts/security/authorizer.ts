/**
 * Decides whether a principal may perform an operation on a resource. The rules are those of Kafka's
 * StandardAuthorizer:
 *
 * 1. Super users may do everything.
 * 2. A matching DENY entry overrides every ALLOW entry.
 * 3. An ALLOW entry for READ, WRITE, DELETE or ALTER includes DESCRIBE.
 * 4. An ALLOW entry for ALTER_CONFIGS includes DESCRIBE_CONFIGS.
 * 5. If the resource has no ACL entry, the setting `allow.everyone.if.no.acl.found` decides.
 */
import {
  Operation,
  PatternType,
  Permission,
  WILDCARD,
  type Acl,
  type ResourceType,
} from '../../security/acl.ts';
import type { AclIndex } from '../../security/acl-index.ts';
import { canonicalHost } from '../../security/host.ts';
import { AMQP_SERVER, EVERY_USER, formatPrincipal } from '../../security/principal.ts';

const AMQP_SERVER_NAME = formatPrincipal(AMQP_SERVER);

/** The sender of a request, in the form that ACLs use. */
export interface Requester {
  /** "User:alice" */
  readonly user: string;
  /** The address without its port, as `canonicalHost` returns it. */
  readonly host: string;
}

export interface AuthorizerRules {
  readonly superUsers: ReadonlySet<string>;
  readonly allowsWithoutAcl: boolean;
}

const IMPLIES_DESCRIBE: ReadonlySet<Operation> = new Set([
  Operation.READ,
  Operation.WRITE,
  Operation.DELETE,
  Operation.ALTER,
]);

export class Authorizer {
  readonly #acls: AclIndex;
  readonly #rules: AuthorizerRules;

  constructor(acls: AclIndex, rules: AuthorizerRules) {
    this.#acls = acls;
    this.#rules = rules;
  }

  mayDo(requester: Requester, operation: Operation, type: ResourceType, name: string): boolean {
    const { superUsers, allowsWithoutAcl } = this.#rules;
    if (superUsers.has(requester.user) || requester.user === AMQP_SERVER_NAME) return true;
    let hasAcl = false;
    let isAllowed = false;
    for (const acl of this.#acls.matching(type, name)) {
      // An entry for another user, host or operation counts, too.
      hasAcl = true;
      if (!concerns(acl, requester) || !covers(acl, operation)) continue;
      if (acl.permission === Permission.DENY) return false;
      isAllowed = true;
    }
    return isAllowed || (!hasAcl && allowsWithoutAcl);
  }

  /**
   * Whether the operation is allowed on at least one possible resource of this type. InitProducerId needs this
   * (KIP-679).
   */
  mayDoSomewhere(requester: Requester, operation: Operation, type: ResourceType): boolean {
    // This check decides for super users, and for all resources that only wildcard entries concern.
    if (this.mayDo(requester, operation, type, NO_NAME)) return true;
    const allows: Acl[] = [];
    const denies: Acl[] = [];
    for (const acl of this.#acls.ofType(type)) {
      if (!concerns(acl, requester) || !covers(acl, operation)) continue;
      (acl.permission === Permission.DENY ? denies : allows).push(acl);
    }
    return allows.some((allow) => !denies.some((deny) => includes(deny, allow)));
  }
}

/** No resource has this name, so only entries for all resources match it. */
const NO_NAME = '';

const concerns = ({ principal, host }: Acl, requester: Requester): boolean =>
  (principal === requester.user || principal === EVERY_USER) &&
  (host === WILDCARD || host === requester.host || isSameIpv6(host, requester.host));

/** An IPv6 address can be written in several ways. */
const isSameIpv6 = (written: string, host: string): boolean =>
  written.includes(':') && canonicalHost(written) === host;

const covers = (acl: Acl, operation: Operation): boolean => {
  if (acl.operation === operation || acl.operation === Operation.ALL) return true;
  if (acl.permission === Permission.DENY) return false;
  if (operation === Operation.DESCRIBE) return IMPLIES_DESCRIBE.has(acl.operation);
  return operation === Operation.DESCRIBE_CONFIGS && acl.operation === Operation.ALTER_CONFIGS;
};

const isForAll = ({ patternType, resourceName }: Acl): boolean =>
  patternType === PatternType.LITERAL && resourceName === WILDCARD;

/** Whether every resource of `inner` is a resource of `outer`. */
const includes = (outer: Acl, inner: Acl): boolean =>
  isForAll(outer) ||
  (outer.patternType === PatternType.PREFIXED
    ? inner.resourceName.startsWith(outer.resourceName)
    : inner.patternType === PatternType.LITERAL && inner.resourceName === outer.resourceName);
