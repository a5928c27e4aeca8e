/** Gives damaged requests to the code that answers ZooKeeper's reads, and to the code that checks its writes. */
import { silentLogger, type Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { MalformedFrame, type Offset } from '@odradek/protocol';
import { TREE_LIMITS, type QuorumMember, type SessionId } from '@odradek/quorum';
import { ROOT_NODE } from '../../../packages/quorum/src/tree/replay.ts';
import { Tree } from '../../../packages/quorum/src/tree/tree.ts';
import { logIn, newCaller } from '../../../packages/zookeeper/src/access/caller.ts';
import { Writes } from '../../../packages/zookeeper/src/leader/writes.ts';
import type { ZooKeeperOptions } from '../../../packages/zookeeper/src/options.ts';
import { Quotas } from '../../../packages/zookeeper/src/quotas.ts';
import { DescendantCounts } from '../../../packages/zookeeper/src/server/descendant-counts.ts';
import type { Client } from '../../../packages/zookeeper/src/server/local-request.ts';
import { answerLocally } from '../../../packages/zookeeper/src/server/local-requests.ts';
import { Output } from '../../../packages/zookeeper/src/server/output.ts';
import { Watches } from '../../../packages/zookeeper/src/server/watches.ts';
import { juteReader } from '../../../packages/zookeeper/src/wire/jute.ts';
import { LEADER_OP_CODES } from '../../../packages/zookeeper/src/wire/write-requests.ts';
import { fuzz } from '../harness/fuzz.ts';
import type { Outcome } from '../harness/target.ts';
import { LONG_ACL, requests } from '../inputs/zookeeper.ts';

const tree = new Tree();
for (const path of ['/app', '/app/a', '/app/wide']) tree.put(path, ROOT_NODE);
for (let at = 0; at < 5_000; at++) tree.put(`/app/wide/${at}`, ROOT_NODE);
tree.put('/app/wide', { ...ROOT_NODE, childCount: 5_000 });
tree.put('/app/guarded', { ...ROOT_NODE, attributes: { ...ROOT_NODE.attributes, acl: LONG_ACL } });

/** Runs the checks of a write, and then refuses it. So the tree stays the same for the next input. */
const propose: QuorumMember['propose'] = async (ops, options) => {
  const opIndex = ops.findIndex((_, index) => options?.guard?.(tree, index) !== undefined);
  const code = opIndex < 0 ? 'badVersion' : 'denied';
  return { status: 'refused', error: { code, message: code, opIndex } } as never;
};
const options = {
  quorum: { tree, propose, appliedOffset: 1 as Offset },
  settings: {
    requestBytesMax: 2 ** 20,
    nodesMax: TREE_LIMITS.nodesMax,
    bytesMax: 2 ** 27,
    superDigest: null,
  },
  mayAccess: () => true,
  digest: ({ length }: Uint8Array) => String(length),
  clock: new ManualClock(),
  logger: silentLogger,
} as unknown as ZooKeeperOptions;
const quotas = new Quotas(tree, options.settings);
const descendants = new DescendantCounts(tree);
const writes = new Writes(options, quotas);
const connection = { send: () => true, bufferedBytes: 0 } as unknown as Connection;

/** Has as many long logins as the server allows. */
let caller = newCaller({ user: 'alice', host: '127.0.0.1' }, undefined);
for (let at = 0; at < 60; at++)
  caller = logIn(caller, 'digest', Buffer.alloc(2_000 - at, 'a'), options)!;

fuzz(
  {
    name: "ZooKeeper's requests",
    ...requests,
    // A small request may list the children of a large node, up to the limit of a response.
    budget: { allocatedBytes: 2 ** 26, processorMs: 200 },
    async run(request): Promise<Outcome> {
      const reader = juteReader(request);
      const opCode = reader.int32();
      if (LEADER_OP_CODES.has(opCode)) {
        await writes.execute(opCode, reader, 1 as SessionId, caller);
        return 'accepted';
      }
      const output = new Output(connection, options.quorum, { bytes: 0 }, () => {});
      const end = (): void => {};
      const client: Client = {
        sessionId: 1,
        caller,
        isEnding: false,
        sendEvent: ({ type, path, zxid }) => output.event(type, path, zxid),
        notify: end,
        evict: end,
        refuse: end,
        endAfterResponse: end,
      };
      const watches = new Watches(tree, { server: 2 ** 26, connection: 2 ** 24 });
      answerLocally(1, opCode, reader, output, client, {
        ...options,
        quotas,
        descendants,
        watches,
      });
      return 'accepted';
    },
    isRefusal: (error) => error instanceof MalformedFrame,
  },
  300,
);
