/**
 * Answers the requests that other members of the cluster send to this broker:
 *
 * - requests of the metadata quorum
 * - requests to the controller, if this broker is the controller
 * - requests from the controller about the logs of this broker
 * - Fetch requests from followers
 * - requests to and from transaction coordinators, and requests to share coordinators
 * - client requests that another broker has forwarded, either because they must go to the controller (KIP-590) or
 *   because clients cannot reach this broker (relay.ts)
 *
 * These requests arrive on connections that only members of the cluster can open. Each member identifies itself at the
 * start of its connection (peers/hello.ts).
 */
import { ApiKey, decode, encode, fetchRequest, type Message } from '@odradek/protocol';
import { METADATA_TOPIC_ID, type QuorumMember } from '@odradek/quorum';
import { LEADER_KEYS } from '../tree/coordination.ts';
import type { Handler, RequestContext } from '../../handlers/handler.ts';
import type { Hello } from './peers/hello.ts';
import type { AnswerPeer, PeerRequest } from './peers/peer-channel.ts';
import { QUORUM_FETCH } from './peers/quorum-peers.ts';
import type { BrokerServices } from '../../services.ts';
import { SHARE_STATE_KEYS } from '../share-groups/state/peer-apis.ts';
import { TRANSACTION_KEYS } from '../transactions/peer-apis.ts';
import type { ControllerRequestHandler } from './controller-request-handler.ts';
import { FORWARDED_KEYS } from '../../controller/forwarded-keys.ts';
import { memberApis, type MemberApisOptions } from './member-apis.ts';
import { RELAYED_KEYS } from './relay.ts';
import { ANONYMOUS } from '../../security/principal.ts';
import { PeerError } from '../../membership/peer-requests.ts';
import type { TreeServices } from '../tree/services.ts';

export interface AnsweringOptions extends Pick<MemberApisOptions, 'softwareOf' | 'whyTooOld'> {
  readonly quorum: () => QuorumMember | undefined;
  readonly controllerRequests: () => ControllerRequestHandler | undefined;
  /** Undefined until the parts of the broker exist. */
  readonly services: () => BrokerServices | undefined;
  readonly listenerName: string;
  /** -1 before this broker is registered. */
  readonly brokerEpoch: () => number;
}

export const answerPeers = (options: AnsweringOptions): AnswerPeer => {
  const member = (): QuorumMember => present(options.quorum(), 'the metadata quorum');
  const controllerRequests = (): ControllerRequestHandler =>
    present(options.controllerRequests(), 'the controller');
  const services = (): BrokerServices => present(options.services(), 'the broker');
  const byKey = memberApis({
    quorum: member,
    controllerRequests,
    replicas: () => services().replicas,
    zookeeper: () => (services() as BrokerServices & TreeServices).zookeeper,
    brokerEpoch: options.brokerEpoch,
    softwareOf: options.softwareOf,
    whyTooOld: options.whyTooOld,
  });

  /** Calls the handler for client requests. Its context contains the member that has sent the request. */
  const handle = async (
    from: Hello,
    request: PeerRequest,
    read?: unknown,
  ): Promise<readonly Uint8Array[]> => {
    const handler = services().apis.handlerOf(request.apiKey);
    const { apiVersion } = request;
    if (
      handler === undefined ||
      apiVersion < handler.versions[0] ||
      apiVersion > handler.versions[1]
    )
      throw new PeerError(`members cannot send API ${request.apiKey} in version ${apiVersion}`);
    const context: RequestContext = {
      apiVersion,
      clientId: `node-${from.nodeId}`,
      clientHost: `/node-${from.nodeId}`,
      principal: ANONYMOUS,
      listenerName: options.listenerName,
      member: from.nodeId,
      onClosed: () => () => {},
    };
    const body = read ?? decode(handler.request, apiVersion, request.body);
    const broker = services();
    const answer = await broker.features.guard(handler, body, (it) =>
      (handler as Handler).handle(broker, it as never, context),
    );
    if (typeof answer === 'symbol') throw new PeerError('the request has no response');
    return encode(handler.response as Message, apiVersion, answer as never);
  };

  /** Kafka uses Fetch for the metadata log and for topics. The request is decoded only once. */
  const fetch = async (from: Hello, request: PeerRequest): Promise<readonly Uint8Array[]> => {
    const { apiVersion } = request;
    if (apiVersion !== QUORUM_FETCH.version) return handle(from, request);
    const body = decode(fetchRequest, apiVersion, request.body);
    if (!body.topics.some((it) => it.topicId === METADATA_TOPIC_ID))
      return handle(from, request, body);
    return encode(QUORUM_FETCH.response, apiVersion, await member().answerFetch(body));
  };

  return (from, request) => {
    const special = byKey.get(request.apiKey);
    if (special !== undefined) return special(from, request);
    if (request.apiKey === ApiKey.Fetch) return fetch(from, request);
    if (
      request.apiKey === ApiKey.OffsetForLeaderEpoch ||
      FORWARDED_KEYS.has(request.apiKey) ||
      RELAYED_KEYS.has(request.apiKey) ||
      TRANSACTION_KEYS.has(request.apiKey) ||
      SHARE_STATE_KEYS.has(request.apiKey) ||
      LEADER_KEYS.has(request.apiKey)
    )
      return handle(from, request);
    throw new PeerError(`members cannot send API ${request.apiKey}`);
  };
};

const present = <T>(part: T | undefined, name: string): T => {
  if (part === undefined) throw new PeerError(`${name} is not ready yet`);
  return part;
};
