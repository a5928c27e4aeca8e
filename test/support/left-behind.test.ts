import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { watchForLeftovers } from './left-behind.ts';

it('finds and ends timers, sockets and processes, but not those that are older or keep no process alive', async () => {
  const older = setInterval(() => {}, 60_000);
  const leftovers = watchForLeftovers();
  const harmless = setInterval(() => {}, 60_000).unref();
  setInterval(() => {}, 60_000);
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await Promise.all([once(connect(port, '127.0.0.1'), 'connect'), once(server, 'connection')]);
  spawn(process.execPath, ['-e', 'setInterval(() => {}, 60_000)'], { stdio: 'ignore' });

  const found = leftovers();
  expect(
    found.map(({ description }) => /timer|server|socket|process/.exec(description)![0]).toSorted(),
  ).toEqual(['process', 'server', 'socket', 'socket', 'timer']);
  for (const each of found) each.end();
  for (const timer of [older, harmless]) clearInterval(timer);
  while (leftovers().length > 0) await new Promise(setImmediate);
});
