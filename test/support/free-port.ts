/**
 * Finds a free port for a broker that must keep its address after a restart. Each port is reserved with a lock file in
 * the system's temporary folder, so concurrent tests get different ports, even across separate test runs by the same
 * user.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';

/**
 * The ports are below the range that the system uses for outgoing connections. So no outgoing connection takes the port
 * while the broker is stopped.
 */
const FIRST = 20_000;
const LAST = 30_000;
const reservations = join(tmpdir(), `odradek-test-ports-${userInfo().uid}`);
const reserved = new Set<string>();

export const freePort = async (): Promise<number> => {
  for (;;) {
    const port = FIRST + Math.floor(Math.random() * (LAST - FIRST));
    if (reserve(port) && (await isFree(port))) return port;
  }
};

/** Returns the first of `count` consecutive free ports, which `odradek up --brokers` needs. */
export const freePortsInARow = async (count: number): Promise<number> => {
  for (;;) {
    const first = await freePort();
    const others = Array.from({ length: count - 1 }, (_, index) => first + 1 + index);
    const areFree = await Promise.all(others.map((port) => reserve(port) && isFree(port)));
    if (areFree.every((it) => it)) return first;
  }
};

/**
 * Reserves a port. Returns false if another process has reserved it. If that process has ended, its reservation is
 * removed, so that a later call succeeds.
 */
const reserve = (port: number): boolean => {
  if (reserved.size === 0) {
    mkdirSync(reservations, { recursive: true });
    process.once('exit', releaseAll);
  }
  const file = join(reservations, String(port));
  try {
    writeFileSync(file, String(process.pid), { flag: 'wx' });
    reserved.add(file);
    return true;
  } catch {
    if (!isHeld(file)) rmSync(file, { force: true });
    return false;
  }
};

const isHeld = (file: string): boolean => {
  try {
    process.kill(Number(readFileSync(file, 'utf8')), 0);
    return true;
  } catch {
    return false;
  }
};

const releaseAll = (): void => {
  for (const file of reserved) rmSync(file, { force: true });
};

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
