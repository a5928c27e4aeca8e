/**
 * Answers InspectRooms for the app that runs in this gateway. The request is never forwarded, because the cluster would
 * not apply the gateway's ACLs to the tables.
 */
import type { TopicRights } from '@odradek/ports';
import {
  ErrorCode,
  ZERO_UUID,
  type InspectRoomsRequest,
  type MetadataResponse,
} from '@odradek/protocol';
import { metadata } from '../handlers/03-metadata.ts';
import { askRoomServer } from '../parts/administration/index.ts';
import { Operation } from '../security/acl.ts';
import type { BrokerServices } from '../services.ts';
import { isForwarded, type Call, type Forwarder } from './forwarder.ts';

/** The first version that reports a client's rights on each topic. */
const METADATA_VERSION = 8;

export const inspectOwnRooms = (
  services: Pick<BrokerServices, 'access' | 'inspectRooms'>,
  forwarder: Forwarder,
  call: Call,
): Promise<unknown> =>
  askRoomServer(
    services,
    call.request as unknown as InspectRoomsRequest,
    call.context,
    isForwarded(call) ? (topics) => rightsInCluster(forwarder, call, topics) : undefined,
  );

/** The room server uses the gateway's own login. So the cluster has to be asked what a forwarded login may do. */
async function rightsInCluster(
  forwarder: Forwarder,
  { context }: Call,
  names: readonly string[],
): Promise<TopicRights> {
  const { brokers, topics } = (await forwarder.toAny({
    api: metadata,
    request: {
      topics: names.map((name) => ({ name, topicId: ZERO_UUID })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: true,
    },
    context: { ...context, apiVersion: METADATA_VERSION },
  })) as unknown as MetadataResponse;
  if (brokers.length === 0)
    throw new Error('the cluster behind the gateway does not report your rights');
  const allowed = (operation: Operation): string[] =>
    topics
      .filter(
        (it) =>
          it.errorCode === ErrorCode.NONE &&
          (it.topicAuthorizedOperations & (1 << operation)) !== 0,
      )
      .map(({ name }) => name!);
  return { readable: allowed(Operation.READ), writable: allowed(Operation.WRITE) };
}
