/** Lets a load generator ask a gateway what it has read and stored, over HTTP. Linux only. */
import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';

interface Probed {
  metrics(): Promise<string>;
  stop(): Promise<void>;
}

const sumOf = (values: readonly number[]): number => values.reduce((sum, it) => sum + it, 0);

const bytesIn = (folder: string): number =>
  sumOf(
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map((name) => statSync(join(folder, name)))
      .map((it) => (it.isFile() ? it.size : 0)),
  );

/** Other requests go to `next`. */
export const answeringAbout =
  (rooms: Probed, dataDir: string, next: RequestListener): RequestListener =>
  (request, response) => {
    response.shouldKeepAlive = false;
    if (request.url === '/metrics') void rooms.metrics().then((text) => response.end(text));
    else if (request.url === '/stop')
      void rooms.stop().then(() => response.end(String(bytesIn(dataDir))));
    else next(request, response);
  };

type Gateways = readonly { readonly url: string }[];

const askAll = (gateways: Gateways, path: string): Promise<string[]> =>
  Promise.all(
    gateways.map(async ({ url }) => (await fetch(`http://${new URL(url).host}${path}`)).text()),
  );

export async function metricOfEach(gateways: Gateways, series: string): Promise<number[]> {
  return (await askAll(gateways, '/metrics')).map((text) => {
    const [, rest] = text.split(`\n${series} `);
    if (rest === undefined) throw new Error(`a gateway has no metric ${series}`);
    return Number.parseFloat(rest);
  });
}

export const fetchedBytes = async (gateways: Gateways): Promise<number> =>
  sumOf(await metricOfEach(gateways, 'odradek_rooms_followed_bytes_total'));

/** Stops them, because stores are written behind. */
export const storedBytesAtStop = async (gateways: Gateways): Promise<number> =>
  sumOf((await askAll(gateways, '/stop')).map(Number));

/** Everything that the open connections to this port have received. */
export function bytesFromPort(port: number): number {
  const sockets = execFileSync('ss', ['-tinH', `dport = :${port}`], { encoding: 'utf8' });
  return sumOf([...sockets.matchAll(/bytes_received:(\d+)/g)].map(([, bytes]) => Number(bytes)));
}
