/** What happens to servers that share the partitions while an operation runs. The models know nothing of it. */
import type { ClientPage, RoomsWorld, SeededRandom } from '@odradek/simulator/testing/rooms';

type Node = RoomsWorld['servers'][number];

export const SHARED_LAYOUTS = {
  'three gateways with standbys': { servers: 3, sharesPartitions: true },
  'three gateways without standbys': { servers: 3, sharesPartitions: { standbys: 0 } },
};

/** The longest ends a membership in the group, and the shortest not even a lease. */
const FROZEN_MS = [300, 4000, 25_000];
/** By then the others have a server's rooms and handlers, and have dropped its members. */
const CALM_MS = 30_000;
/** By then a server that was set aside has left its shares. */
const ASIDE_MS = 7000;
/** A store that has failed often is tried again after ten minutes. */
const RECOVERY_MS_MAX = 700_000;

/** A trouble that does not pass by itself returns the function that ends it. */
type Strike = (node: Node, world: RoomsWorld, random: SeededRandom) => void | (() => void);

const othersThan = (node: Node, world: RoomsWorld): Node[] =>
  world.servers.filter((it) => it !== node);

/** The trouble in which the server runs another release of the app than the others. */
export const OTHER_RELEASE = 'runs another release';

const OF_PROCESSES: Readonly<Record<string, Strike>> = {
  joins: (node) => node.start(),
  leaves: (node, world) => void node.stop().catch((error) => world.violate(String(error))),
  dies: (node) => node.kill(),
  freezes({ process }, { scheduler }, random) {
    scheduler.pause(process!);
    void scheduler.sleep(random.pick(FROZEN_MS)).then(() => scheduler.resume(process!));
  },
};

/** An idle store writes nothing, and so does not notice a fault. Any erasure makes it write, and may fail for that reason. */
const useStores = ({ server }: Node): void => void server!.eraseAuthor('nobody').catch(() => {});

/** Each lasts until the server has been set aside. Both faults of the network have only one direction. */
const MAKING_UNWELL: Readonly<Record<string, Strike>> = {
  'loses its packets to its peers': (node, world) =>
    world.network.cut(othersThan(node, world).map(({ machine }) => [node.machine, machine])),
  'is behind a firewall'({ machine }, world) {
    const others = world.servers.filter((it) => it.machine !== machine);
    for (const other of others) {
      other.barredPeers.add(machine);
      world.network.reset(other.machine, machine);
    }
    return () => others.forEach(({ barredPeers }) => barredPeers.delete(machine));
  },
  'has a full disk'(node) {
    node.store.isFull = true;
    useStores(node);
    return () => void (node.store.isFull = false);
  },
  'has a disk that hangs'(node) {
    const mend = node.store.hang();
    useStores(node);
    return mend;
  },
};

export const TROUBLES: Readonly<Record<string, Strike>> = {
  ...OF_PROCESSES,
  ...MAKING_UNWELL,
  [OTHER_RELEASE]: (node) => node.start(),
};

export interface Trouble {
  readonly name: string;
  readonly machine: string;
  /** The index of a server that is left alone. */
  readonly spared: number;
  /** Waits until the others have taken over, and brings the server back. */
  end(): Promise<void>;
}

/** Its rules refuse everything, so a model notices each page or call of another server that it judges. */
const refusingAll = (app: Node['app']): Node['app'] => ({ ...app, rulesOf: () => undefined });

export interface TroubleOptions {
  readonly name?: string;
  /** Makes the app of the other release from the usual one. */
  readonly otherRelease?: (app: Node['app']) => Node['app'];
}

function countUnwell({ server }: Node): number {
  const family = server!.metrics().find(({ name }) => name === 'odradek_rooms_servers_unwell');
  return (family!.samples[0] as { value: number }).value;
}

/** It looks only now and then, because the metrics cost more than a step of the simulation. */
async function untilUnwell(world: RoomsWorld, witness: Node, count: number): Promise<void> {
  const endMs = world.scheduler.nowMs + RECOVERY_MS_MAX;
  while (countUnwell(witness) !== count) {
    if (world.scheduler.nowMs > endMs)
      throw new Error(`${witness.machine} never counts ${count} unwell servers`);
    await world.wait(100);
  }
}

/** It strikes within the next milliseconds, or has just made the server unwell. As behind a load balancer, new connections avoid the server. */
export async function beginTrouble(
  world: RoomsWorld,
  pages: readonly ClientPage[],
  random: SeededRandom,
  { name = random.pick(Object.keys(TROUBLES)), otherRelease = refusingAll }: TroubleOptions,
): Promise<Trouble> {
  const [struck, ...others] = random.shuffled([...world.servers.keys()]);
  const node = world.servers[struck!]!;
  for (const page of pages) page.server = random.pick(others);
  const { app } = node;
  const isStart = name === 'joins' || name === OTHER_RELEASE;
  if (isStart) {
    await world.result(node.stop());
    await world.wait(CALM_MS);
  }
  if (name === OTHER_RELEASE) node.app = otherRelease(app);
  let mend: ReturnType<Strike>;
  const delayMs = random.below(random.pick([2, 20]));
  void world.scheduler.sleep(delayMs).then(() => (mend = TROUBLES[name]!(node, world, random)));
  if (isStart) await world.until(() => node.isReady);
  const witness = world.servers[others[0]!]!;
  const makesUnwell = name in MAKING_UNWELL;
  if (makesUnwell && random.happens(0.5)) await untilUnwell(world, witness, 1);
  return {
    name,
    machine: node.machine,
    spared: others[0]!,
    async end() {
      if (makesUnwell) await untilUnwell(world, witness, 1);
      await world.wait(makesUnwell ? ASIDE_MS : CALM_MS);
      if (mend) mend();
      if (makesUnwell) await untilUnwell(world, witness, 0);
      if (name === OTHER_RELEASE) await world.result(node.stop());
      node.app = app;
      if (node.process === undefined) node.start();
      await world.until(() => node.isReady);
      await world.wait(CALM_MS / 3);
    },
  };
}
