/**
 * Starts nats-server, so that the benchmark can compare Odradek with it. nats-server is written in Go. The benchmark
 * installs it with `go install` on first use.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Context } from './measurement.ts';
import { installWithGo } from './peer-install.ts';
import { freePort, spawnPinned, untilOpen, type Child } from './processes.ts';
import type { Target } from './wire.ts';

const VERSION = 'v2.15.3';

export interface NatsServer extends Child<true> {
  readonly target: Target;
  readonly webSocket: Target;
}

export const startNats = async (context: Context): Promise<NatsServer> => {
  const program = installWithGo(context, 'nats', 'github.com/nats-io/nats-server/v2', VERSION);
  const target = { host: '127.0.0.1', port: await freePort() };
  const webSocket = { host: '127.0.0.1', port: await freePort() };
  const config = join(mkdtempSync(join(context.folder, 'nats-')), 'nats.conf');
  writeFileSync(
    config,
    [
      `listen: "${target.host}:${target.port}"`,
      `websocket { listen: "${webSocket.host}:${webSocket.port}", no_tls: true }`,
      '',
    ].join('\n'),
  );
  const child = spawnPinned(context.serverCore, program, ['-c', config]);
  for (const each of [target, webSocket]) await untilOpen(each);
  return { ...child, ready: true, target, webSocket };
};
