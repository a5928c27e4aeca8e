/**
 * Tests writes to the coordination tree, a ZooKeeper-like store in which every write goes through the leader of the
 * metadata quorum. The tests cover a leader that may have been replaced without knowing it, and a broker that cannot
 * reach the leader to forward a write.
 */
import {
  ErrorCode,
  TreeOpKind,
  TreeResult,
  writeTreeRequest,
  writeTreeResponse,
  type WriteTreeRequest,
} from '@odradek/protocol';
import type { QuorumMember, ReadonlyTree, TreeError } from '@odradek/quorum';
import { describe, expect, it } from 'vitest';
import { AppUsage } from './app-usage.ts';
import { askLeader } from './leader-proxy.ts';
import { refusedWrite, writeAtLeader } from './write.ts';
import {
  RequestNotSentError,
  PeerError,
  type LeaderProxy,
} from '../../membership/peer-requests.ts';

const tree = { get: () => undefined, descend: () => [] } as unknown as ReadonlyTree;
const usage = new AppUsage(tree);
const request: WriteTreeRequest = {
  sessionId: -1,
  timeoutMs: 1000,
  ops: [
    {
      kind: TreeOpKind.create,
      path: '/a',
      value: null,
      expectedVersion: -1,
      isEphemeral: false,
      isSequential: false,
    },
  ],
};

describe('a failed write', () => {
  const quorum = (error: TreeError, doesLead: boolean) => ({
    tree,
    propose: () => Promise.resolve({ status: 'refused', error } as const),
    sync: () => (doesLead ? Promise.resolve(0) : Promise.reject(new Error('no majority'))),
  });
  const nodeExists: TreeError = { code: 'nodeExists', message: '/app/a exists', opIndex: 0 };

  it('is reported when a majority still follows the leader', async () => {
    const answer = await writeAtLeader(quorum(nodeExists, true) as never, usage, request);
    expect(answer).toMatchObject({
      errorCode: ErrorCode.NONE,
      result: TreeResult.nodeExists,
      errorMessage: '/a exists',
    });
  });

  it('is not reported by a leader that may have been replaced, because its tree may be outdated', async () => {
    const answer = await writeAtLeader(quorum(nodeExists, false) as never, usage, request);
    expect(answer).toMatchObject({ errorCode: ErrorCode.NOT_CONTROLLER, results: [] });
  });

  it('is reported without a majority when it does not depend on the state of the tree', async () => {
    const tooLarge: TreeError = { code: 'tooLarge', message: 'too large', opIndex: 0 };
    const answer = await writeAtLeader(quorum(tooLarge, false) as never, usage, request);
    expect(answer).toMatchObject({ errorCode: ErrorCode.NONE, result: TreeResult.tooLarge });
  });
});

describe('a broker that is not the leader', () => {
  const follower: Pick<QuorumMember, 'acceptsProposals'> = { acceptsProposals: false };
  const ask = (leader: LeaderProxy | undefined, isFromMember = false) =>
    askLeader(follower, leader, {
      api: { request: writeTreeRequest, response: writeTreeResponse, version: 0 },
      body: request,
      timeoutMs: 1000,
      isFromMember,
      answerHere: () => Promise.reject(new Error('this broker is not the leader')),
      refused: refusedWrite,
    });
  const failing = (error: Error): LeaderProxy => ({ ask: () => Promise.reject(error) });

  it('distinguishes requests that were certainly not executed from those with an unknown outcome', async () => {
    const notDone = { errorCode: ErrorCode.NOT_CONTROLLER };
    expect(await ask(undefined)).toMatchObject(notDone);
    expect(await ask(failing(new RequestNotSentError('no leader is known')))).toMatchObject(
      notDone,
    );
    expect(await ask(failing(new PeerError('the connection broke')))).toMatchObject({
      errorCode: ErrorCode.REQUEST_TIMED_OUT,
      errorMessage: 'the connection broke',
    });
  });

  it('does not forward a request of another member', async () => {
    const leader = failing(new Error('the request was forwarded'));
    expect(await ask(leader, true)).toMatchObject({ errorCode: ErrorCode.NOT_CONTROLLER });
  });
});
