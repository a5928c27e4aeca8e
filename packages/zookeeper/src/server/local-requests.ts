/**
 * Answers the ZooKeeper requests that a server handles itself, such as requests to read a znode, to set a watch or to
 * log in. The server does not forward these requests to the leader of the metadata quorum.
 */
import { MalformedFrame, type Reader } from '@odradek/protocol';
import { logIn } from '../access/caller.ts';
import { NO_BYTES } from '../leader/calls.ts';
import { Code, OpCode } from '../wire/codes.ts';
import { readString } from '../wire/jute.ts';
import type { Client, LocalParts, LocalRequest } from './local-request.ts';
import type { Output } from './output.ts';
import * as reads from './reads.ts';
import {
  addPersistentWatch,
  checkWatches,
  removeWatches,
  restoreWatches,
} from './watch-requests.ts';

const auth: LocalRequest = (reader, _, client, parts) => {
  // The first field is not used.
  reader.int32();
  const scheme = readString(reader);
  const caller = logIn(client.caller, scheme, reader.nullableBytes() ?? NO_BYTES, parts);
  if (caller !== undefined) client.caller = caller;
  else client.endAfterResponse(`a login with the scheme "${scheme.slice(0, 40)}" has failed`);
  return caller === undefined ? Code.authFailed : Code.ok;
};

const sasl: LocalRequest = (_reader, _writer, client) => {
  client.endAfterResponse('SASL is not supported: use digest authentication or a TLS certificate');
  return Code.authFailed;
};

const whoAmI: LocalRequest = (_, writer, { caller }) => {
  writer.int(caller.identities.length);
  for (const { scheme, id } of caller.identities) {
    writer.string(scheme);
    writer.string(scheme === 'digest' ? id.split(':')[0]! : id);
  }
  return Code.ok;
};

const done: LocalRequest = () => Code.ok;

const REQUESTS: ReadonlyMap<number, LocalRequest> = new Map([
  [OpCode.ping, done],
  [OpCode.exists, reads.exists],
  [OpCode.getData, reads.getData],
  [OpCode.getChildren, reads.getChildren],
  [OpCode.getChildren2, reads.getChildren2],
  [OpCode.getAcl, reads.getAcl],
  [OpCode.getAllChildrenNumber, reads.getAllChildrenNumber],
  [OpCode.getEphemerals, reads.getEphemerals],
  [OpCode.multiRead, reads.multiRead],
  [OpCode.addWatch, addPersistentWatch],
  [OpCode.checkWatches, checkWatches],
  [OpCode.removeWatches, removeWatches],
  [OpCode.setWatches, done],
  [OpCode.setWatches2, done],
  [OpCode.auth, auth],
  [OpCode.sasl, sasl],
  [OpCode.whoAmI, whoAmI],
  [OpCode.reconfig, () => Code.reconfigDisabled],
]);

/** `reader` stands at the body of the request. */
export function answerLocally(
  xid: number,
  opCode: number,
  reader: Reader,
  output: Output,
  client: Client,
  parts: LocalParts,
): void {
  let code: Code;
  let start: number | undefined;
  try {
    // The events that the client has missed are sent before the response.
    if (opCode === OpCode.setWatches || opCode === OpCode.setWatches2)
      restoreWatches(reader, opCode === OpCode.setWatches2, client, parts);
    start = output.beginResponse(xid);
    code = REQUESTS.get(opCode)?.(reader, output.writer, client, parts) ?? Code.unimplemented;
  } catch (error) {
    if (!(error instanceof MalformedFrame)) throw error;
    code = Code.marshallingError;
  }
  output.endResponse(start ?? output.beginResponse(xid), code);
}
