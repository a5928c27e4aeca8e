// Provides a lock that lets only one process at a time set up this checkout. This file uses only Node's built-in
// modules, because setup.mjs imports it before the npm packages are installed.
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './tree.mjs';

// The lock is a local socket. The system closes it when the process ends for any reason.
const id = createHash('sha256').update(root).digest('hex').slice(0, 16);
const name = `odradek-setup-${process.getuid?.() ?? ''}-${id}`;
const SOCKET = process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : join(tmpdir(), name);

/**
 * Takes the lock, calls the synchronous function `work`, and releases the lock. If another process holds the lock, this
 * function first calls `onWait` and waits.
 *
 * To wait, a process connects to the socket of the process that holds the lock. That process cannot handle connections
 * while `work` runs. It closes them after `work` has ended, and then the waiting processes try to take the lock.
 */
export async function oneAtATime(work, onWait) {
  let server = await listen();
  while (server === undefined) {
    await untilOtherEnds(onWait);
    server = await listen();
  }
  try {
    work();
  } finally {
    server.close();
  }
}

/**
 * Resolves to undefined if another process holds the lock. If the system does not support such a socket, `work` runs
 * without a lock.
 */
function listen() {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.on('error', ({ code }) => resolve(code === 'EADDRINUSE' ? undefined : server));
    server.listen(SOCKET, () => resolve(server));
  });
}

function untilOtherEnds(onWait) {
  return new Promise((resolve) => {
    const socket = connect(SOCKET, onWait);
    socket.on('error', ({ code }) => {
      // A process that was killed leaves the file of its socket behind.
      if (code === 'ECONNREFUSED') rmSync(SOCKET, { force: true });
    });
    socket.on('close', resolve).resume();
  });
}
