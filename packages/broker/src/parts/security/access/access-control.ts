/**
 * Checks a client's access rights before its request reaches the handler. A request can be allowed in part. For
 * example, if a Produce request names two topics and the client may write to only one, the handler sees only that
 * topic. `AccessControl` then completes the response with an error for the other topic.
 */
import type { Clock, Logger } from '@odradek/ports';
import { ApiKey, ErrorCode, type CreateAclsRequest, type Message } from '@odradek/protocol';
import { parseAcl } from '../handlers/acl-messages.ts';
import { CLOSE_CONNECTION, type Handler, type RequestContext } from '../../../handlers/handler.ts';
import type { Refusal } from '../../../handlers/refusals.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { Settings } from '../../../config/settings.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { AclIndex } from '../../../security/acl-index.ts';
import { Authorizer, type AuthorizerRules, type Requester } from '../authorizer.ts';
import { canonicalHost, isLoopbackHost, isOtherMachine } from '../../../security/host.ts';
import { ANONYMOUS, formatPrincipal, parseSuperUsers } from '../../../security/principal.ts';
import { refusedRequest } from './answers.ts';
import { AuditLog } from './audit-log.ts';
import { deliveries } from './deliveries.ts';
import {
  CLUSTER,
  errorFor,
  type AccessCall,
  type AccessRule,
  type Fields,
  type Resource,
} from './rule.ts';
import { accessTable } from './table.ts';

export interface AccessControlOptions {
  readonly image: MetadataImage;
  readonly settings: Settings;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The part of the context that identifies the client. */
export type Client = Pick<RequestContext, 'principal' | 'clientHost' | 'member'>;

/** The name in the audit log for the first frame between members. This frame is not part of Kafka's protocol. */
const JOINING = 'PeerHello';

const rules: ReadonlyMap<string, AccessRule> = new Map(Object.entries(accessTable));

export class AccessControl {
  readonly #options: AccessControlOptions;
  readonly #hasAuthorizer: boolean;
  readonly #rules: AuthorizerRules;
  readonly #authorizer: Authorizer;
  readonly #audit: AuditLog;

  constructor(options: AccessControlOptions) {
    this.#options = options;
    // None of these keys can be changed while the broker runs.
    const config = options.settings.broker;
    this.#hasAuthorizer = config['authorizer.class.name'] !== null;
    this.#rules = {
      superUsers: parseSuperUsers(config['super.users']),
      allowsWithoutAcl: config['allow.everyone.if.no.acl.found'],
    };
    this.#authorizer = new Authorizer(options.image.aclIndex, this.#rules);
    this.#audit = new AuditLog(options.clock, options.logger);
  }

  /** Whether clients need rights. They need none if there are no ACLs and `authorizer.class.name` is not set. */
  get isActive(): boolean {
    return this.#hasAuthorizer || this.#options.image.acls.size > 0;
  }

  /** Changes whenever an ACL or a user does. */
  get version(): number {
    return this.#options.image.rights.version;
  }

  /** Calls the listener after each change of `version`. The returned function removes it. */
  onChange(listener: () => void): () => void {
    return this.#options.image.rights.listen(listener);
  }

  /** Whether `handle` does anything for requests of this API. */
  concerns({ key }: Handler): boolean {
    return this.isActive || key === ApiKey.CreateAcls;
  }

  /** `proceed` handles the allowed part of the request. */
  handle(
    handler: Handler,
    request: unknown,
    context: RequestContext,
    proceed: (request: unknown) => unknown,
  ): unknown {
    if (!this.isActive)
      return handler.key === ApiKey.CreateAcls
        ? this.#createFirstAcls(handler, request as CreateAclsRequest, context, proceed)
        : proceed(request);
    // APIs without a rule are those that the broker does not serve: their handlers refuse every request.
    const rule = rules.get(handler.name);
    if (rule === undefined) return proceed(request);
    return rule.apply(this.#callOf(handler, context), request as Fields, proceed);
  }

  /**
   * Returns the answer to a request that has waited, unless the client's rights have ended since `checkedVersion`. The
   * handlers of fetches notice this themselves, and take no records. If an answer has records nevertheless, the
   * connection is closed, because the sessions of fetches count them as delivered.
   */
  release(
    handler: Handler,
    request: unknown,
    context: RequestContext,
    checkedVersion: number,
    answer: unknown,
  ): unknown {
    const delivery = deliveries.get(handler.key);
    if (delivery === undefined || typeof answer !== 'object') return answer;
    if (context.session?.hasEnded === true && delivery.hasData(answer as Fields))
      return CLOSE_CONNECTION;
    if (checkedVersion === this.version || !this.isActive) return answer;
    const isReadable = this.readableTopics(context, handler.name);
    for (const topic of delivery.topicsIn(answer as Fields, this.#options.image))
      if (topic === undefined || isReadable?.(topic) === false) return CLOSE_CONNECTION;
    return this.handle(handler, request, context, () => answer);
  }

  /** Whether a client has a right, for answers that depend on it. Writes nothing to the audit log. */
  mayDo(client: Client, operation: Operation, resource: Resource): boolean {
    if (!this.isActive || client.member !== undefined) return true;
    return this.#authorizer.mayDo(requesterOf(client), operation, resource.type, resource.name);
  }

  /**
   * Returns why a client may not use an entrance that needs a right on the cluster. Undefined if it may. A gateway that
   * forwards logins does not know the rights of its users, so it admits only those that its own rules name.
   */
  refusalAt(entrance: string, client: Client, operation: Operation): string | undefined {
    if (!this.isActive && !this.#options.settings.broker['odradek.gateway.forward.logins'])
      return undefined;
    const refusal = this.#refusalFor(requesterOf(client), entrance, operation, CLUSTER);
    return refusal?.errorMessage ?? undefined;
  }

  /**
   * Whether a client may make the broker connect to other machines. Only the configuration can grant this to another
   * machine. ACLs alone cannot, because a client may have created the first of them itself.
   */
  mayReachOut(client: Client): boolean {
    return this.#hasAuthorizer || isLoopbackHost(client.clientHost) || this.#isSuperUser(client);
  }

  /**
   * Returns why a user may not join the cluster with a broker in a browser page. Undefined if the user may join. The
   * user needs this right even while there are no ACLs, because a member of the cluster can read and change everything.
   */
  refusalOfMember(client: Client): string | undefined {
    const requester = requesterOf(client);
    const refusal = this.#refusalFor(requester, JOINING, Operation.CLUSTER_ACTION, CLUSTER);
    return refusal?.errorMessage ?? undefined;
  }

  /** Writes into the audit log that a page without a valid token was refused. */
  memberWithoutLogin(clientHost: string, reason: string): void {
    const host = canonicalHost(clientHost);
    this.#audit.refused(formatPrincipal(ANONYMOUS), { host, api: JOINING, reason });
  }

  /**
   * For handlers that find the topics of a request themselves. The function answers by the ACLs at the time of its
   * call, so a request can keep it while it waits. Undefined for a member of the cluster.
   */
  readableTopics(context: Client, api: string): ((topic: string) => boolean) | undefined {
    if (context.member !== undefined) return undefined;
    let known: Map<string, boolean> | undefined;
    let knownVersion = this.version;
    return (name) => {
      if (!this.isActive) return true;
      if (known === undefined || knownVersion !== this.version) known = new Map();
      knownVersion = this.version;
      let isAllowed = known.get(name);
      if (isAllowed === undefined) {
        const resource = { type: ResourceType.TOPIC, name };
        isAllowed =
          this.#refusalFor(requesterOf(context), api, Operation.READ, resource) === undefined;
        known.set(name, isAllowed);
      }
      return isAllowed;
    };
  }

  #isSuperUser({ principal }: Client): boolean {
    return this.#rules.superUsers.has(formatPrincipal(principal));
  }

  #callOf(handler: Handler, context: RequestContext): AccessCall {
    const requester = requesterOf(context);
    const authorizer = this.#authorizer;
    return {
      response: handler.response as Message,
      apiVersion: context.apiVersion,
      image: this.#options.image,
      createsTopics: this.#options.settings.broker['auto.create.topics.enable'],
      refusalFor: (operation, resource) =>
        this.#refusalFor(requester, handler.name, operation, resource),
      mayDo: (operation, { type, name }) => authorizer.mayDo(requester, operation, type, name),
      mayDoSomewhere: (operation, type) => authorizer.mayDoSomewhere(requester, operation, type),
    };
  }

  #refusalFor(
    requester: Requester,
    api: string,
    operation: Operation,
    { type, name }: Resource,
  ): Refusal | undefined {
    if (this.#authorizer.mayDo(requester, operation, type, name)) return undefined;
    const [needed, resource] = [
      nameOf(Operation, operation),
      `${nameOf(ResourceType, type)} ${name}`,
    ];
    this.#audit.refused(requester.user, {
      host: requester.host,
      operation: needed,
      resource,
      api,
    });
    return {
      errorCode: errorFor(type),
      errorMessage: `${requester.user} needs the right ${needed} on ${resource}`,
    };
  }

  /**
   * As soon as there are ACLs, every client needs rights. So the broker refuses the first ACLs if their creator could
   * not alter the cluster afterwards, and if a stranger could take the cluster over with them.
   */
  #createFirstAcls(
    handler: Handler,
    request: CreateAclsRequest,
    context: RequestContext,
    proceed: (request: unknown) => unknown,
  ): unknown {
    const acls = request.creations.map(parseAcl).flatMap((it) => (it.ok ? [it.value] : []));
    const next = new Authorizer(new AclIndex(acls), this.#rules);
    const requester = requesterOf(context);
    const call = { response: handler.response as Message, apiVersion: context.apiVersion };
    const isStranger =
      requester.user === formatPrincipal(ANONYMOUS) &&
      isOtherMachine(context.clientHost) &&
      !this.#isSuperUser(context);
    if (acls.length > 0 && isStranger)
      return refusedRequest(call, request, {
        errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        errorMessage:
          "these would be the first ACLs, which a client without a login can create only on the broker's machine: log in, run the command there, or add User:ANONYMOUS to super.users",
      });
    if (acls.length === 0 || next.mayDo(requester, Operation.ALTER, CLUSTER.type, CLUSTER.name))
      return proceed(request);
    return refusedRequest(call, request, {
      errorCode: ErrorCode.POLICY_VIOLATION,
      errorMessage: `these would be the first ACLs, and ${requester.user} could not alter the cluster afterwards: add ${requester.user} to super.users, or first create an ACL that allows ${requester.user} the operation ALL on the cluster`,
    });
  }
}

const requesterOf = ({ principal, clientHost }: Client): Requester => ({
  user: formatPrincipal(principal),
  host: canonicalHost(clientHost),
});

/** Kafka's name of a code, such as "DESCRIBE_CONFIGS". */
const nameOf = (codes: Readonly<Record<string, number>>, code: number): string =>
  Object.keys(codes).find((it) => codes[it] === code) ?? String(code);
