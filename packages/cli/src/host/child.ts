/** Starts the `odradek` command in a child process. Also finds free ports on which a child process can listen. */
import { spawn } from 'node:child_process';
import { createServer } from 'node:net';
import type { Child } from './world.ts';

/**
 * These ports are below the range from which operating systems take the ports of outgoing connections. So no connection
 * occupies the port of a broker while the broker is stopped.
 */
const FREE_PORTS = { first: 20_000, last: 30_000 } as const;
const FREE_PORT_ATTEMPTS_MAX = 200;

/**
 * Starts the process in its own process group. So Ctrl-C on a terminal reaches only the parent, which stops the
 * children in order. If the parent is killed, the IPC channel closes and the child stops by itself (node-world.ts).
 */
export function spawnSelf(args: readonly string[]): Child {
  const child = spawn(process.execPath, [...process.execArgv, process.argv[1]!, ...args], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    detached: true,
    windowsHide: true,
  });
  return {
    pid: child.pid ?? -1,
    stdout: child.stdout!,
    stderr: child.stderr!,
    // 'close' follows 'exit' after all output has been read.
    exited: new Promise((resolve) => {
      child.on('error', (error) => resolve({ code: null, signal: null, error }));
      child.on('close', (code, signal) => resolve({ code, signal }));
    }),
    kill: (signal) => void child.kill(signal),
  };
}

/** Finds `count` consecutive free ports, and returns the first one. */
export async function freePorts(count: number): Promise<number> {
  for (let attempt = 0; attempt < FREE_PORT_ATTEMPTS_MAX; attempt += 1) {
    const span = FREE_PORTS.last - FREE_PORTS.first - count;
    const first = FREE_PORTS.first + Math.floor(Math.random() * span);
    const ports = Array.from({ length: count }, (_, index) => first + index);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return first;
  }
  throw new Error(`found no ${count} consecutive free ports. Set --port and --http-port`);
}

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
