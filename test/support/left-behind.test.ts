import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { shareBetweenFiles, trackResource, watchForLeftovers } from './left-behind.ts';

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

it('lets a shared process and its pipes stay, but not what a file has opened in it', () => {
  const leftovers = watchForLeftovers();
  const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 60_000)']);
  onTestFinished(() => void child.kill('SIGKILL'));
  shareBetweenFiles(({ pid }) => pid === child.pid);
  const forget = trackResource('a tab', () => {});
  expect(leftovers()).toMatchObject([{ description: 'a tab' }]);
  forget();
  expect(leftovers()).toEqual([]);
});
