/** AddRaftVoter: turns an observer of the metadata quorum into a voter (KIP-853). */
import { ErrorCode, addRaftVoterRequest, addRaftVoterResponse } from '@odradek/protocol';
import { addVoter } from '../voter-changes.ts';
import { handler } from '../services.ts';

export const addRaftVoter = handler({
  name: 'AddRaftVoter',
  request: addRaftVoterRequest,
  response: addRaftVoterResponse,
  versions: [0, 1],
  notes:
    'Every broker forwards the request to the quorum leader. The broker responds only after the change is committed, even if ackWhenCommitted is false. If the request names no listeners, the new voter gets the listeners with which it registered as a broker.',
  async handle(broker, { clusterId, voterId, voterDirectoryId, listeners, timeoutMs }) {
    const voter = { clusterId, id: voterId, directoryId: voterDirectoryId };
    const done = await addVoter(broker, voter, listeners, timeoutMs);
    return done.ok
      ? { errorCode: ErrorCode.NONE, errorMessage: null }
      : { errorCode: done.errorCode, errorMessage: done.message };
  },
});
