/**
 * Helps to compare ZooKeeper servers. Two clients send random requests, generated from a seed, and all results and
 * watch events are recorded in a transcript. The transcript leaves out values that vary between runs: zxids
 * (ZooKeeper's transaction ids), timestamps and session ids. Servers that behave alike therefore produce the same
 * transcript for the same seed.
 */
import { seededRandom } from '@odradek/ports/testing';
import { check, create, Mode, remove, setAcl, setData } from '@odradek/zookeeper/testing';
import type { OpCode, Result, TestClient, TestWrite } from '@odradek/zookeeper/testing';
import { aclOf, clientAt, forAnyone } from './setup.ts';

const LOGINS = ['alice:a', 'bob:b'] as const;
const NAMES = ['/a', '/b', '/a/a', '/a/b', '/b/a', '/a/a/a', '/a/a/b'];
const ACLS = [
  ...Array.from({ length: 8 }, () => forAnyone(31)),
  [...aclOf('alice:a'), ...forAnyone(1)],
  [...aclOf('bob:b'), ...aclOf('alice:a', 16 + 4)],
  [{ permissions: 31, scheme: 'auth', id: '' }],
  [{ permissions: 31 - 2, scheme: 'ip', id: '127.0.0.0/8' }],
  [{ permissions: 31, scheme: 'digest', id: 'no hash' }],
];
/** Sequential nodes are missing, because their numbers differ. */
const MODES = [Mode.persistent, Mode.persistent, Mode.persistent, Mode.ephemeral];
const VARYING: ReadonlySet<string> = new Set(['czxid', 'mzxid', 'pzxid', 'ctime', 'mtime']);

type Pick = <Item>(items: readonly Item[]) => Item;

function randomWrite(root: string, pick: Pick): readonly [string, TestWrite] {
  const [path, value, version] = [
    root + pick(NAMES),
    pick(['', 'one', 'zwölf', null]),
    pick([-1, -1, -1, 0, 1]),
  ];
  const [acl, mode] = [pick(ACLS), pick(MODES)];
  const creation = [
    `create ${path} ${mode} ${JSON.stringify(acl)}`,
    create(path, value, { acl, mode }),
  ] as const;
  return pick([
    creation,
    creation,
    [`setData ${path} ${version}`, setData(path, value, version)],
    [`delete ${path} ${version}`, remove(path, version)],
  ]);
}

function randomRequest(
  client: TestClient,
  root: string,
  pick: Pick,
): readonly [string, Promise<Result>] {
  const [path, isWatched] = [root + pick(NAMES), pick([true, false])];
  const at = (request: keyof typeof OpCode, field?: boolean | number) =>
    [`${request} ${path} ${field}`, client.at(request, path, field)] as const;
  const write = () => {
    const [name, request] = randomWrite(root, pick);
    return [name, client.write(request)] as const;
  };
  const multi = () => {
    const parts = [
      randomWrite(root, pick),
      randomWrite(root, pick),
      [`check ${path}`, check(path)] as const,
    ];
    const chosen = parts.slice(pick([0, 1]), pick([1, 2, 3]));
    return [
      `multi ${chosen.map(([name]) => name).join('; ')}`,
      client.multi(chosen.map(([, it]) => it)),
    ] as const;
  };
  return pick<() => readonly [string, Promise<Result>]>([
    write,
    write,
    write,
    write,
    multi,
    multi,
    () => [`setAcl ${path}`, client.write(setAcl(path, pick(ACLS), pick([-1, -1, 0, 1])))],
    () => at(pick(['getData', 'exists', 'getChildren', 'getChildren2'] as const), isWatched),
    () => at(pick(['getData', 'exists', 'getChildren', 'getChildren2'] as const), isWatched),
    () => at(pick(['getAcl', 'getAllChildrenNumber', 'getEphemerals'] as const)),
    () => at('addWatch', pick([0, 1])),
    () =>
      at(pick(['removeWatches', 'removeWatches', 'checkWatches'] as const), pick([1, 2, 3, 4, 5])),
  ])();
}

/**
 * `ports` has the port for each client. With Apache ZooKeeper they must belong to different servers, because the session
 * ids of one server differ only in bits that a JavaScript number cannot hold.
 */
export async function transcriptOf(
  ports: readonly number[],
  seed: number,
  steps: number,
): Promise<readonly string[]> {
  const random = seededRandom(seed);
  const pick: Pick = (items) => items[random.uint32() % items.length]!;
  const clients = await Promise.all(LOGINS.map((login, at) => clientAt(ports[at]!, { login })));
  const root = `/seed-${seed}`;
  await clients[0]!.write(create(root));
  await clients[1]!.at('sync', '/');
  const shown = (key: string, value: unknown): unknown => {
    if (key === 'ephemeralOwner') return clients.findIndex((it) => it.raw.session!.id === value);
    return VARYING.has(key) ? undefined : value;
  };
  const lines: string[] = [];
  for (let step = 0; step < steps; step++) {
    const at = pick([0, 1]);
    const [name, answer] = randomRequest(clients[at]!, root, pick);
    const result = JSON.stringify(await answer, shown);
    const events = await Promise.all(clients.map((it) => it.takeEvents()));
    lines.push(`${step} ${LOGINS[at]} ${name} -> ${result} ${JSON.stringify(events)}`);
  }
  for (const client of clients) client.raw.disconnect();
  return lines;
}
