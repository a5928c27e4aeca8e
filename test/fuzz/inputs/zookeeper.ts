/** Creates ZooKeeper's requests. Each begins with its operation code. */
import type { AclEntry } from '@odradek/quorum';
import {
  OpCode,
  check,
  create,
  remove,
  setAcl,
  setData,
  type TestWrite,
} from '@odradek/zookeeper/testing';
import { JuteWriter } from '../../../packages/zookeeper/src/wire/jute.ts';
import { writeMultiEnd, writeMultiHeader } from '../../../packages/zookeeper/src/wire/records.ts';
import { joined } from '../harness/mutation.ts';
import type { Inputs } from '../harness/target.ts';
import { uint32 } from './amqp-1.ts';

export function encoded({ opCode, writeBody }: TestWrite): Uint8Array {
  const writer = new JuteWriter();
  writer.int(opCode);
  writeBody(writer);
  return writer.take();
}

export const packet = (request: Uint8Array): Uint8Array =>
  joined(uint32(request.length + 4), uint32(1), request);

/** Asks for a new session with a timeout of 30 seconds. */
export const OPENING = joined(
  uint32(44),
  new Uint8Array(12),
  uint32(30_000),
  new Uint8Array(8),
  uint32(16),
  new Uint8Array(16),
);

export const read = (opCode: number, path: string, isWatched = false): TestWrite => ({
  opCode,
  writeBody(writer) {
    writer.string(path);
    writer.boolean(isWatched);
  },
});

export const multi = (opCode: number, operations: readonly TestWrite[]): TestWrite => ({
  opCode,
  writeBody(writer) {
    for (const operation of operations) {
      writeMultiHeader(writer, operation.opCode, -1);
      operation.writeBody(writer);
    }
    writeMultiEnd(writer);
  },
});

const setWatches = (paths: readonly string[]): TestWrite => ({
  opCode: OpCode.setWatches2,
  writeBody(writer) {
    writer.long(0);
    for (let list = 0; list < 5; list++) writer.strings(paths);
  },
});

const logIn = (credentials: string): TestWrite => ({
  opCode: OpCode.auth,
  writeBody(writer) {
    writer.int(0);
    writer.string('digest');
    writer.string(credentials);
  },
});

export const times = <T>(count: number, item: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => item(at));

/** Only its last entry lets the client in. */
export const LONG_ACL: readonly AclEntry[] = times(1_000, (at) => ({
  permissions: 31,
  scheme: 'ip',
  id: at === 999 ? '127.0.0.1' : `::${at}`,
}));
const FOR_LOGINS = times(15, (permissions) => ({ permissions, scheme: 'auth', id: '' }));

/** The costly requests expect the node /guarded with LONG_ACL, and the node /wide with many children. */
export const requests: Inputs<Uint8Array> = {
  wellFormed(randomness) {
    const path = randomness.pick(['/', '/a', '/a/b', '/guarded', '/zookeeper/quota']);
    const acl = randomness.pick([
      FOR_LOGINS,
      LONG_ACL.slice(-2),
      [{ permissions: 31, scheme: 'world', id: 'anyone' }],
    ]);
    const own = `/a${randomness.pick(['', '/b', '/c'])}`;
    const writes = [
      create(own, 'x', { mode: randomness.below(5), acl }),
      create(own, null, { mode: 5, ttlMs: 9 }),
      setData(own, 'y'),
      setAcl(own, acl),
      remove(own),
      check(path),
    ];
    const reads = [read(OpCode.getData, path, true), read(OpCode.getChildren, path, true)];
    const others = [
      OpCode.exists,
      OpCode.getAcl,
      OpCode.getAllChildrenNumber,
      OpCode.getEphemerals,
      OpCode.whoAmI,
    ];
    return encoded(
      randomness.pick([
        ...writes,
        ...reads,
        read(randomness.pick(others), path, true),
        { ...check(path, 1), opCode: randomness.pick([OpCode.addWatch, OpCode.removeWatches]) },
        multi(OpCode.multi, writes),
        multi(OpCode.multiRead, reads),
        setWatches([path, own]),
        logIn('alice:secret'),
      ]),
    );
  },
  words: [
    uint32(-1),
    uint32(2 ** 31 - 1),
    uint32(OpCode.multi),
    Uint8Array.of(0x2f),
    Uint8Array.of(0x3a),
  ],
  costly: {
    'reads of a node with a long ACL': (size) =>
      encoded(
        multi(
          OpCode.multiRead,
          times(size / 23, () => read(OpCode.getData, '/guarded')),
        ),
      ),
    'lists of many children': (size) =>
      encoded(
        multi(
          OpCode.multiRead,
          times(size / 20, () => read(OpCode.getChildren, '/wide')),
        ),
      ),
    'checks of a node with a long ACL': (size) =>
      encoded(
        multi(
          OpCode.multi,
          times(size / 26, () => check('/guarded')),
        ),
      ),
    'an ACL that repeats the logins': (size) =>
      encoded(
        setAcl(
          '/a',
          times(size / 17, (permissions) => ({ permissions, scheme: 'auth', id: '' })),
        ),
      ),
    'many ACLs that repeat the logins': (size) =>
      encoded(
        multi(
          OpCode.multi,
          times(size / 280, (at) => create(`/n${at}`, '', { acl: FOR_LOGINS })),
        ),
      ),
    'watches on empty paths': (size) => encoded(setWatches(times(size / 21, () => ''))),
    'a long login': (size) => encoded(logIn(':'.repeat(size - 30))),
  },
};
