/** What the tests of clients outside a browser share. */
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { openRooms } from '../../../packages/node/src/entries/app.ts';
import { startBroker, type EmbeddedBroker } from '../../../packages/node/src/entries/broker.ts';
import type { OpenRoomsOptions, Rooms } from '../../../packages/web/src/rooms/page-api.ts';
import { siteOf, teamApp, type Site } from '../hosting/team-site.ts';

export interface Stage {
  broker: EmbeddedBroker;
  site: Site;
  /** A new one with each call. */
  folder(): string;
}

export const open = openRooms as unknown as (options: OpenRoomsOptions) => Promise<Rooms>;

export const tokenOf = (sub: string): string =>
  `e30.${Buffer.from(JSON.stringify({ sub })).toString('base64url')}.secret`;

export const offline = (): Promise<string> => Promise.reject(new Error('no network'));

export const textIn = (folder: string): string =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((each) => each.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
    .join();

export function useStage(): Stage {
  let top: string;
  const stage = { folder: () => mkdtempSync(join(top, 'device-')) } as Stage;
  beforeAll(async () => {
    top = mkdtempSync(join(tmpdir(), 'odradek-devices-'));
    const app = teamApp({
      authenticate(request) {
        const given =
          request.headers.get('authorization') ?? request.headers.get('cookie') ?? request.url;
        const id = ['ann', 'bob'].find((each) => given?.endsWith(tokenOf(each)));
        return id === undefined ? undefined : { id };
      },
    });
    stage.broker = await startBroker({ app });
    stage.site = await siteOf(stage.broker);
  });
  afterAll(async () => {
    await stage.broker.stop();
    await stage.site[Symbol.asyncDispose]();
    rmSync(top, { recursive: true });
  });
  return stage;
}
