/**
 * A broker's ZooKeeper server forwards writes to the leader of the metadata quorum. Each forwarded write is one "call"
 * (calls.ts). This file tests that the leader keeps the order of a session's writes when calls are lost, late or
 * refused.
 */
import type { TreeOp } from '@odradek/quorum';
import { expect, it } from 'vitest';
import type { ZooKeeperOptions } from '../options.ts';
import type { Quotas } from '../quotas.ts';
import { remove } from '../testing/test-writes.ts';
import { JuteWriter } from '../wire/jute.ts';
import { callOf, CallKind, REJECTED, type Call } from './calls.ts';
import { Leader } from './leader.ts';

const SESSION_ID = 7;
const PASSWORD = Uint8Array.of(1);
/** The quorum in these tests refuses a write of this path as overloaded. */
const TOO_MUCH = '/too-much';

function setUp() {
  const deleted: string[] = [];
  const quorum = {
    acceptsProposals: true,
    appliedOffset: 1,
    overloadCount: 0,
    snapshot: { epoch: 1 },
    tree: { session: () => ({ password: PASSWORD }) },
    sync: async () => 1,
    shareBatches: (propose: () => void) => propose(),
    async propose(ops: readonly TreeOp[]) {
      if (ops[0]?.path.endsWith(TOO_MUCH)) {
        quorum.overloadCount += 1;
        return { status: 'refused', error: { code: 'overloaded' } };
      }
      deleted.push(...ops.map(({ path }) => path.slice('/app'.length)));
      return { status: 'committed', results: ops };
    },
  };
  const leader = new Leader({ quorum, settings: {} } as unknown as ZooKeeperOptions, {} as Quotas);
  const codesOf = async (...calls: Call[]) =>
    (await leader.execute(calls)).answers.map((it) => it.code);
  return { leader, quorum, deleted, codesOf };
}

const connect = (connectionId: number): Call =>
  callOf(CallKind.connect, { sessionId: SESSION_ID, connectionId, bytes: PASSWORD });

function write(connectionId: number, sequence: number, path: string): Call {
  const writer = new JuteWriter();
  const { opCode, writeBody } = remove(path);
  writer.int(opCode);
  writeBody(writer);
  return callOf(CallKind.request, {
    sessionId: SESSION_ID,
    connectionId,
    sequence,
    bytes: writer.take(),
  });
}

it('refuses a late write from the former connection of a session', async () => {
  const { codesOf, deleted } = setUp();
  await codesOf(connect(1), write(1, 0, '/first'), connect(2));
  expect(await codesOf(write(2, 0, '/new'), write(1, 1, '/late'))).toEqual([0, REJECTED]);
  expect(deleted).toEqual(['/first', '/new']);
});

it('refuses the writes after a lost one', async () => {
  const { codesOf, deleted } = setUp();
  expect(await codesOf(connect(1), write(1, 0, '/a'), write(1, 2, '/c'))).toEqual([0, 0, REJECTED]);
  expect(deleted).toEqual(['/a']);
});

it('refuses the writes after one that the quorum has dropped, until the client has reconnected', async () => {
  const { codesOf, deleted } = setUp();
  await codesOf(connect(1));
  await Promise.all([
    codesOf(write(1, 0, TOO_MUCH), write(1, 1, '/b')),
    codesOf(write(1, 2, '/c')),
  ]);
  await codesOf(write(1, 1, '/b'), connect(2), write(2, 0, '/d'));
  expect(deleted).toEqual(['/d']);
});

it('refuses the connections of an earlier leadership', async () => {
  const { leader, codesOf } = setUp();
  await codesOf(connect(1));
  leader.leaderChanged();
  expect(await codesOf(write(1, 0, '/a'))).toEqual([REJECTED]);
});

it('does not report an expired session if a majority no longer follows', async () => {
  const { quorum, codesOf } = setUp();
  quorum.sync = () => Promise.reject(new Error('no majority'));
  await expect(codesOf({ ...connect(1), bytes: Uint8Array.of(2) })).rejects.toThrow('no majority');
});
