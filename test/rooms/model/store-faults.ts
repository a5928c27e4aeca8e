/** What happens to the servers' stores around the generated operations. The model knows nothing of it. */
import type { SeededRandom } from '@odradek/simulator/testing/rooms';
import { SPACES } from '../../../packages/rooms/src/store/state/layout.ts';
import { recordsOf } from './cluster-work.ts';
import { killAndStart } from './events.ts';
import type { Pair, Step } from './step.ts';

export const STORE_ENTRIES = [
  'failed write',
  'lost store',
  'removed files',
  'store behind messages',
  'store behind tasks',
];

/** From a write after each record to one after about ten. */
export const BUFFER_BYTES = [1024, 2048, 4096, 8192];
const RETRIES_MS = 4000;

/** Returns the function that ends the failures. */
export function failWrites(
  { site: { world }, count }: Pair,
  random: SeededRandom,
): () => Promise<void> {
  const { store } = random.pick(world.servers);
  const failures = (store.failingWrites = random.pick([0, 0, 1, 3]));
  return async () => {
    const hasFailed = store.failingWrites < failures;
    store.failingWrites = 0;
    if (!hasFailed) return;
    count('failed write');
    await world.wait(RETRIES_MS);
  };
}

/** The server goes on running, and whatever it does next may find the files missing. */
export function removeFiles({ site, random, say, count }: Step): void {
  const { machine, store } = random.pick(site.world.servers);
  const prefix = random.pick(['', 'messages', 'tasks']);
  say(`Then the files ${prefix}* of the store of ${machine} are removed.`);
  store.removeFiles((name) => name.startsWith(prefix));
  count('removed files');
}

/** A request for a stream that meets missing files rightly gets 503. So the engines find them before such a write. */
export async function findMissingFiles({ site: { world } }: Pair): Promise<void> {
  const found = world.servers.filter(({ store }) => store.reportMissing());
  if (found.length > 0) await world.wait(RETRIES_MS);
}

export async function killAServer({ site, random, say, count }: Step): Promise<void> {
  const { world } = site;
  const server = random.pick(world.servers);
  const isLost = random.happens(0.2);
  say(`Then ${server.machine} is killed${isLost ? ', and loses its store' : ''}.`);
  if (isLost) server.store.lose();
  const ends = new Map<string, number>();
  for (const topic of ['messages', 'tasks'])
    for (const { partition, offset } of await world.result(recordsOf(site, topic)))
      ends.set(`${topic}-${partition}`, offset + 1);
  server.store.onOpen = (name, table) => {
    const header = table.get(SPACES.header);
    const end: number = header ? JSON.parse(new TextDecoder().decode(header)).end : 0;
    if (end >= (ends.get(name) ?? 0)) return;
    if (end > 0) count(`store behind ${name.split('-')[0]}`);
    else if (isLost) count('lost store');
  };
  await killAndStart(site, world.gateways.length > 0 ? server : world.brokers[0]!);
  server.store.onOpen = () => {};
}
