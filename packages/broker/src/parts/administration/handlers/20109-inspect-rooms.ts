/**
 * InspectRooms: an API for reading and editing the data of an app. Kafka does not have this API. The room server in the
 * broker's process answers it. The broker adds who asks, and which rights that client has.
 */
import type { Inspection } from '@odradek/ports';
import {
  ErrorCode,
  inspectRoomsRequest,
  inspectRoomsResponse,
  type Input,
  type InspectRoomsRequest,
} from '@odradek/protocol';
import { handler, type RequestContext } from '../../../handlers/handler.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import { canonicalHost } from '../../../security/host.ts';
import { formatPrincipal } from '../../../security/principal.ts';
import type { BrokerServices } from '../../../services.ts';

const NO_SERVER = { problem: 'NoServer', message: 'This server does not run the app.' };

/** With `otherRightsOn`, the client has a right only if both that function and this server's ACLs grant it. */
export async function askRoomServer(
  services: Pick<BrokerServices, 'access' | 'inspectRooms'>,
  { controlTopic, call, body }: InspectRoomsRequest,
  context: RequestContext,
  otherRightsOn?: Inspection['rightsOn'],
): Promise<Input<typeof inspectRoomsResponse>> {
  const allowed = (operation: Operation, topics: readonly string[]): string[] =>
    topics.filter((name) =>
      services.access.mayDo(context, operation, { type: ResourceType.TOPIC, name }),
    );
  const asked = services.inspectRooms?.({
    controlTopic,
    call,
    // The bytes of a request are valid only until the first `await`.
    body: new Uint8Array(body),
    principal: formatPrincipal(context.principal),
    address: canonicalHost(context.clientHost),
    async rightsOn(topics) {
      const other = await otherRightsOn?.(topics);
      return {
        readable: allowed(Operation.READ, other?.readable ?? topics),
        writable: allowed(Operation.WRITE, other?.writable ?? topics),
      };
    },
  });
  const answer = (await asked) ?? NO_SERVER;
  return 'body' in answer
    ? { errorCode: ErrorCode.NONE, errorMessage: null, body: answer.body }
    : { errorCode: ErrorCode.NONE, errorMessage: answer.message, problem: answer.problem };
}

export const inspectRooms = handler({
  name: 'InspectRooms',
  request: inspectRoomsRequest,
  response: inspectRoomsResponse,
  versions: [0, 0],
  notes:
    'Reads and edits the data of the app that runs in the broker or gateway which receives the request.',
  // The room server may need requests of its own to answer.
  isLongPoll: true,
  handle: (broker, request, context) => askRoomServer(broker, request, context),
});
