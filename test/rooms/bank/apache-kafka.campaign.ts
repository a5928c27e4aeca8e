/** Gateways that share the partitions of Apache Kafka are stopped and killed in turn, while tellers move money. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { SeededRandom } from '@odradek/simulator/testing/rooms';
import { expect, it, onTestFinished, vi } from 'vitest';
import { earlierPackage } from '../../compatibility/earlier-command.ts';
import { INSTALLED } from '../../page/rooms-site.ts';
import { campaign } from '../../support/campaign.ts';
import { freePort } from '../../support/free-port.ts';
import { findKafka } from '../../support/java.ts';
import { KafkaProcess } from '../../support/kafka-process.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { WAIT_MS_MAX, until } from '../../support/until.ts';
import { startServerProcess } from '../hosting/server-process.ts';
import { openTeller, type Books, type Teller } from './teller.ts';

vi.setConfig({ testTimeout: 1_800_000 });

const { seeds, rounds, report } = campaign('bank-kafka', 3);
const PROGRAM = fileURLToPath(new URL('gateway.mjs', import.meta.url));
const SHARING = 3;
const PEERS = {
  'odradek.rooms.peers.host': '127.0.0.1',
  'odradek.rooms.peers.port': 0,
  'odradek.rooms.peers.secret': 'the secret of the gateways of the bank',
};
/** For a gateway that has returned to get its shares back. */
const CALM_MS = 5000;

async function gatewayOf(installed: string, options: object) {
  const port = await freePort();
  const start = () =>
    startServerProcess<{ pid: number }>(installed, [PROGRAM, JSON.stringify({ port, ...options })]);
  let running = await start();
  onTestFinished(async () => void (await running.stop()));
  return {
    port,
    start: async () => void (running = await start()),
    async end(how: 'kill' | 'stop'): Promise<void> {
      if (how === 'kill') process.kill(running.printed.pid, 'SIGKILL');
      expect(await running.stop()).toBe(how === 'kill' ? null : 0);
    },
  };
}

/** Waits until each has had a new transfer confirmed in each branch. Returns the longest wait since the last call. */
async function longestPauseMs(tellers: readonly Teller[]): Promise<number> {
  const nowMs = performance.now();
  await until(() => tellers.every(({ servedMs }) => Math.min(...servedMs.values()) > nowMs));
  const longestMs = Math.max(...tellers.map((it) => it.longestWaitMs));
  for (const teller of tellers) teller.longestWaitMs = 0;
  return Math.round(longestMs);
}

it.each([
  ['among themselves', false],
  ['beside a gateway of c8019ccf', true],
])('a bank stays exact while gateways are killed, %s', async (title, hasEarlier) => {
  const earlier = earlierPackage('c8019ccf');
  const folder = await temporaryFolder();
  onTestFinished(async () => folder[Symbol.asyncDispose]());
  const kafka = await KafkaProcess.start(await findKafka());
  onTestFinished(() => kafka.dispose());
  const brokers = kafka.bootstrap;
  const gateways = hasEarlier ? [await gatewayOf(earlier, { brokers })] : [];
  for (let at = 0; at < SHARING; at++)
    gateways.unshift(
      await gatewayOf(INSTALLED, { brokers, config: PEERS, dataDir: join(folder.path, `${at}`) }),
    );
  // The second has no WebSocket, and the third is a page of the earlier version.
  const open = async (role: string): Promise<Teller[]> => {
    const opened = await Promise.all(
      gateways.map(({ port }, at) =>
        openTeller({
          name: `${role}${at}`,
          port,
          transport: at === 1 ? 'http' : 'auto',
          installed: at === 2 ? earlier : INSTALLED,
        }),
      ),
    );
    for (const teller of opened) onTestFinished(async () => teller[Symbol.asyncDispose]());
    return opened;
  };
  const tellers = await open('teller');
  const books: Books = {};
  const [random, closing] = [new SeededRandom(seeds[0]!, 'bank'), new AbortController()];
  onTestFinished(() => closing.abort());
  const working = Promise.all(tellers.map((it) => it.work(books, random, closing.signal)));

  // The teller of the gateway that ends has no other address, so its wait does not count.
  const pausesMs = { calm: 0, kill: 0, stop: 0, return: 0 };
  const note = async (name: keyof typeof pausesMs, of: readonly Teller[]): Promise<void> => {
    pausesMs[name] = Math.max(pausesMs[name], await longestPauseMs(of));
  };
  await pause(CALM_MS);
  await longestPauseMs(tellers);
  await pause(CALM_MS);
  await note('calm', tellers);
  for (let round = 0; round < rounds; round++)
    for (const how of ['kill', 'stop'] as const) {
      const gateway = gateways[(round + Number(how === 'stop')) % SHARING]!;
      const others = tellers.filter(({ port }) => port !== gateway.port);
      await gateway.end(how);
      await note(how, others);
      await gateway.start();
      await pause(CALM_MS);
      await longestPauseMs(tellers.filter((it) => !others.includes(it)));
      await note('return', others);
    }
  closing.abort();
  const transfers = (await working).reduce((sum, count) => sum + count);

  for (const teller of [...tellers, ...(await open('auditor'))]) {
    await expect.poll(() => teller.shown(), { timeout: WAIT_MS_MAX }).toEqual(books);
    expect(teller.problems).toEqual([]);
  }
  process.stdout.write(`the longest pauses in ms, ${title}: ${JSON.stringify(pausesMs)}\n`);
  report({ transfers, kills: rounds, pauseMsMax: Math.max(...Object.values(pausesMs)) });
});
