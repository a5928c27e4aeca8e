/**
 * Answers the internal requests that only members of the cluster may send:
 *
 * - requests of the metadata quorum
 * - requests from brokers to the controller
 * - GetReplicaLogInfo, with which the controller asks a broker for the state of its logs
 * - writes and session requests that a broker forwards from its ZooKeeper clients to the leader of the metadata quorum
 *
 * Members use only one version of each API.
 */
import {
  decode,
  encode,
  type Body,
  type Input,
  type Message,
  type NodeId,
} from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import { CALL_ZOOKEEPER_LEADER, type ZooKeeperLink } from '../tree/zookeeper-link.ts';
import type { Software } from '../../metadata/nodes.ts';
import type { Hello } from './peers/hello.ts';
import type { PeerRequest } from './peers/peer-channel.ts';
import {
  BEGIN_QUORUM_EPOCH,
  END_QUORUM_EPOCH,
  FETCH_SNAPSHOT,
  VOTE,
} from './peers/quorum-peers.ts';
import type { ReplicaManager } from '../../replicas/replica-manager.ts';
import {
  ALLOCATE_PRODUCER_IDS,
  ALTER_PARTITION,
  ASSIGN_REPLICAS_TO_DIRS,
  BROKER_HEARTBEAT,
  BROKER_REGISTRATION,
  COMPLETE_DELETION,
  GET_REPLICA_LOG_INFO,
} from './controller-apis.ts';
import type { ControllerRequestHandler } from './controller-request-handler.ts';
import { answerLogInfo } from './replica-log-info.ts';
import { PeerError, type PeerApi } from '../../membership/peer-requests.ts';

export interface MemberApisOptions {
  readonly quorum: () => QuorumMember;
  readonly controllerRequests: () => ControllerRequestHandler;
  readonly replicas: () => ReplicaManager;
  readonly zookeeper: () => ZooKeeperLink;
  readonly brokerEpoch: () => number;
  readonly softwareOf: (member: Hello) => Promise<Software>;
  /** Why a member with this software cannot belong to the cluster. */
  readonly whyTooOld: (nodeId: NodeId, software: Software) => string | undefined;
}

export type MemberApi = (from: Hello, request: PeerRequest) => Promise<readonly Uint8Array[]>;

/** By API key. */
export const memberApis = ({
  quorum,
  controllerRequests,
  replicas,
  zookeeper,
  brokerEpoch,
  softwareOf,
  whyTooOld,
}: MemberApisOptions): ReadonlyMap<number, MemberApi> => {
  const withSoftware = <T>(from: Hello, answer: (software: Software) => Promise<T>): Promise<T> =>
    from.software === undefined ? softwareOf(from).then(answer) : answer(from.software);
  /** A member that is too old must not become the controller, because it would then accept its own registration. */
  const ifMayLead = <T>(from: Hello, answer: () => Promise<T>): Promise<T> =>
    withSoftware(from, (software) => {
      const reason = whyTooOld(from.nodeId, software);
      if (reason !== undefined) throw new PeerError(reason);
      return answer();
    });
  return new Map([
    answering(VOTE, (body, _, from) => ifMayLead(from, () => quorum().answerVote(body))),
    answering(BEGIN_QUORUM_EPOCH, (body, _, from) =>
      ifMayLead(from, () => quorum().answerBeginQuorumEpoch(body)),
    ),
    answering(END_QUORUM_EPOCH, (body) => quorum().answerEndQuorumEpoch(body)),
    answering(FETCH_SNAPSHOT, (body) => quorum().answerFetchSnapshot(body)),
    answering(BROKER_REGISTRATION, (body, id, from) =>
      withSoftware(from, (it) => controllerRequests().register(id, body, it)),
    ),
    answering(BROKER_HEARTBEAT, (body, from) => controllerRequests().heartbeat(from, body)),
    answering(ALTER_PARTITION, (body, from) => controllerRequests().alterPartition(from, body)),
    answering(ALLOCATE_PRODUCER_IDS, (body, from) =>
      controllerRequests().allocateProducerIds(from, body),
    ),
    answering(ASSIGN_REPLICAS_TO_DIRS, (body, from) =>
      controllerRequests().assignReplicasToDirs(from, body),
    ),
    answering(COMPLETE_DELETION, (body, from) => controllerRequests().completeDeletion(from, body)),
    answering(GET_REPLICA_LOG_INFO, async (body) => answerLogInfo(body, replicas(), brokerEpoch())),
    answering(CALL_ZOOKEEPER_LEADER, async ({ bytes }) => ({
      bytes: await zookeeper().answer(bytes),
    })),
  ]);
};

const answering = <Request extends Message, Response extends Message>(
  { request, response, version }: PeerApi<Request, Response>,
  answer: (body: Body<Request>, from: NodeId, hello: Hello) => Promise<Input<Response>>,
): readonly [key: number, api: MemberApi] => [
  request.info.key!,
  async (from, { apiVersion, body }) => {
    if (apiVersion !== version)
      throw new PeerError(`members use version ${version} of ${request.info.name}`);
    const asked = decode(request, apiVersion, body) as Body<Request>;
    return encode(response, apiVersion, (await answer(asked, from.nodeId, from)) as never);
  },
];
