/** Rooms with nothing but Node and the installed package, which is both the server and the client. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { BrokerProcess } from '../support/broker-process.ts';
import { Installation } from './installation.ts';
import { copyInstalledBuild } from './installed-build.ts';

it('a room keeps what its rules have allowed through a kill of the server', async () => {
  using installation = new Installation();
  await copyInstalledBuild(installation.folder);
  const start = (): Promise<BrokerProcess> =>
    BrokerProcess.start({
      command: installation.tool('odradek/dist/bin/odradek.cjs'),
      dataDirectory: join(installation.folder, 'data'),
      flags: ['--app', join(installation.folder, 'rooms-app.mjs')],
    });
  const say = ({ http }: BrokerProcess, user: string, text: string): unknown => {
    const url = `${http.replace('http', 'ws')}/bus`;
    const result = installation.run(process.execPath, ['rooms-user.mjs', url, user, text]);
    if (!result.succeeded) throw new Error(result.output);
    return JSON.parse(result.stdout);
  };

  await using first = await start();
  expect(say(first, 'ann', 'hello')).toEqual({ state: 'sent', said: ['ann: hello'] });
  expect(say(first, 'guest', 'me too')).toEqual({
    state: 'refused',
    reason: 'guests only read',
    said: ['ann: hello'],
  });
  await first.kill('SIGKILL');
  await using second = await start();
  expect(say(second, 'bob', 'back')).toEqual({ state: 'sent', said: ['ann: hello', 'bob: back'] });
  await second.kill('SIGTERM');
  expect(readdirSync(join(installation.folder, 'data/~derived/rooms')).join()).toMatch(
    /messages.*\.sqlite/,
  );
});
