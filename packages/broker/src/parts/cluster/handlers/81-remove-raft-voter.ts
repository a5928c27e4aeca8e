/** RemoveRaftVoter: removes a voter from the metadata quorum, even if this voter is not available (KIP-853). */
import { ErrorCode, removeRaftVoterRequest, removeRaftVoterResponse } from '@odradek/protocol';
import { removeVoter } from '../voter-changes.ts';
import { handler } from '../services.ts';

export const removeRaftVoter = handler({
  name: 'RemoveRaftVoter',
  request: removeRaftVoterRequest,
  response: removeRaftVoterResponse,
  versions: [0, 0],
  notes:
    'Every broker forwards the request to the quorum leader. The broker responds only after the change is committed.',
  async handle(broker, { clusterId, voterId, voterDirectoryId }) {
    const done = await removeVoter(broker, {
      clusterId,
      id: voterId,
      directoryId: voterDirectoryId,
    });
    return done.ok
      ? { errorCode: ErrorCode.NONE, errorMessage: null }
      : { errorCode: done.errorCode, errorMessage: done.message };
  },
});
