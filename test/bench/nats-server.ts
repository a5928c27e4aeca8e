/**
 * Starts nats-server, so that the benchmark can compare Odradek with it. nats-server is written in Go. The benchmark
 * installs it with `go install` on first use.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import type { Context } from './measurement.ts';
import { freePort, spawnPinned, type Child } from './processes.ts';
import type { Target } from './wire.ts';

const VERSION = 'v2.15.3';

export interface NatsServer extends Child<true> {
  readonly target: Target;
  readonly webSocket: Target;
}

export const startNats = async (context: Context): Promise<NatsServer> => {
  const program = install(context);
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

const untilOpen = async (target: Target): Promise<void> => {
  for (;;) {
    const isOpen = await new Promise<boolean>((resolve) => {
      const socket = createConnection(target, () => {
        socket.destroy();
        resolve(true);
      });
      socket.once('error', () => resolve(false));
    });
    if (isOpen) return;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
};

const install = ({ root, progress }: Context): string => {
  const folder = join(root, '.cache', `bench-nats-${VERSION}`);
  const program = join(folder, 'nats-server');
  if (existsSync(program)) return program;
  progress(`   installing nats-server ${VERSION} with Go`);
  mkdirSync(folder, { recursive: true });
  try {
    execFileSync('go', ['install', `github.com/nats-io/nats-server/v2@${VERSION}`], {
      env: { ...process.env, GOBIN: folder },
      stdio: 'ignore',
    });
  } catch (cause) {
    throw new Error(
      'nats-server could not be installed. --peer nats needs Go and access to a Go module proxy',
      { cause },
    );
  }
  return program;
};
