/**
 * WriteTree, an API of Odradek: creates, changes, deletes and checks nodes of the coordination tree in one atomic
 * operation. The nodes of this tree work like ZooKeeper's znodes (docs/coordination.md).
 */
import { writeTreeRequest, writeTreeResponse } from '@odradek/protocol';
import { handler } from './handler.ts';

export const writeTree = handler({
  name: 'WriteTree',
  request: writeTreeRequest,
  response: writeTreeResponse,
  versions: [0, 0],
  notes:
    'Executes all operations atomically. Every broker forwards the request to the quorum leader.',
  handle: (broker, request, context) => broker.coordination.write(request, context),
});
