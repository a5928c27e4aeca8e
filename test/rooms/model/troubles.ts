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

export const TROUBLES: Readonly<
  Record<string, (node: Node, world: RoomsWorld, random: SeededRandom) => void>
> = {
  joins: (node) => node.start(),
  leaves: (node, world) => void node.stop().catch((error) => world.violate(String(error))),
  dies: (node) => node.kill(),
  freezes({ process }, { scheduler }, random) {
    scheduler.pause(process!);
    void scheduler.sleep(random.pick(FROZEN_MS)).then(() => scheduler.resume(process!));
  },
};

export interface Trouble {
  readonly name: string;
  readonly machine: string;
  /** The index of a server that is left alone. */
  readonly spared: number;
  /** Waits until the others have taken over, and brings the server back. */
  end(): Promise<void>;
}

/** It strikes within the next milliseconds. As behind a load balancer, new connections avoid the server. */
export async function beginTrouble(
  world: RoomsWorld,
  pages: readonly ClientPage[],
  random: SeededRandom,
  name = random.pick(Object.keys(TROUBLES)),
): Promise<Trouble> {
  const [struck, ...others] = random.shuffled([...world.servers.keys()]);
  const node = world.servers[struck!]!;
  for (const page of pages) page.server = random.pick(others);
  if (name === 'joins') {
    await world.result(node.stop());
    await world.wait(CALM_MS);
  }
  const delayMs = random.below(random.pick([2, 20]));
  void world.scheduler.sleep(delayMs).then(() => TROUBLES[name]!(node, world, random));
  if (name === 'joins') await world.until(() => node.isReady);
  return {
    name,
    machine: node.machine,
    spared: others[0]!,
    async end() {
      await world.wait(CALM_MS);
      if (node.process === undefined) node.start();
      await world.until(() => node.isReady);
      await world.wait(CALM_MS / 3);
    },
  };
}
