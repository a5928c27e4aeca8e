/** Stands in for a browser with one tab at a time: a storage that outlives its tabs, and that can be cleared under them. */
import { ManualClock } from '@odradek/ports/testing';
import {
  MemoryStorage,
  RoomFront,
  RoomSession,
  linkDirectly,
  type RoomStorage,
} from '@odradek/rooms/client';
import { RoomProvider } from '@odradek/yjs';
import { onTestFinished } from 'vitest';
import type * as Y from 'yjs';
import { createNodeClock, createNodeRandom } from '../../packages/node/src/host.ts';
import { dialerInNode } from '../../packages/node/src/room-client.ts';
import { readHead } from '../../packages/rooms/src/client/storage/format.ts';
import { until } from '../support/until.ts';
import { notes, type NoteServer } from './notes.ts';

export interface Tab {
  readonly front: RoomFront;
  readonly provider: RoomProvider;
  readonly text: Y.Text;
  /** The timers of the provider run only when the test advances this. */
  readonly clock: ManualClock;
  /** The `errorName` of each error that `onError` has got. */
  readonly errors: readonly string[];
  /** Appends to the text, and resolves when that is in the outbox. */
  type(text: string): Promise<void>;
  /** Resolves when the tab has noticed it. */
  clearStorage(): Promise<void>;
  /** Ends the tab without any event. */
  kill(): Promise<void>;
}

export interface Browser {
  /** It concerns only new connections. */
  isOffline: boolean;
  open(): Promise<Tab>;
  /** Goes online, and lets the outbox be sent. No document is open, so none can write what the room lacks. */
  sendOutbox(): Promise<void>;
  pendingCount(): Promise<number>;
}

export async function startBrowser(server: NoteServer, user: string): Promise<Browser> {
  const site = await server.addSite();
  onTestFinished(async () => void (await site[Symbol.asyncDispose]()));
  const dialSite = await dialerInNode(site.url, { headers: { cookie: user } });
  const random = createNodeRandom();
  let disk = new MemoryStorage();
  const pendingCount = () => disk.transact('read', async (it) => (await readHead(it))!.pending);
  const browser: Browser = { isOffline: false, open, sendOutbox, pendingCount };
  const dial = () => (browser.isOffline ? Promise.reject(new Error('offline')) : dialSite());

  async function sendOutbox(): Promise<void> {
    browser.isOffline = false;
    const clock = createNodeClock();
    const session = await RoomSession.open({ clock, random, storage: disk, dial });
    onTestFinished(() => session.close());
  }

  async function open(): Promise<Tab> {
    let isKilled = false;
    const storage: RoomStorage = {
      transact: (mode, work) => (isKilled ? new Promise(() => {}) : disk.transact(mode, work)),
    };
    const clock = Object.assign(new ManualClock(), { wallTimeMs: () => Date.now() });
    const errors: string[] = [];
    const onError = (error: unknown) => errors.push((error as { errorName: string }).errorName);
    const front = new RoomFront({ clock, random, storage, onError });
    async function startSession(): Promise<() => Promise<void>> {
      const session = await RoomSession.open({ clock: createNodeClock(), random, storage, dial });
      const unlink = linkDirectly(front, session);
      return () => (unlink(), session.close());
    }
    let endSession = await startSession();
    async function kill(): Promise<void> {
      if (!isKilled) await endSession();
      isKilled = true;
    }
    onTestFinished(kill);
    const provider = new RoomProvider(front.room('note'), notes);
    onTestFinished(() => provider.awareness.destroy());
    provider.subscribe(() => {});
    await until(() => {
      const { isReady, error } = provider.getSnapshot();
      return isReady || error?.message.includes('Deleted') === true;
    });
    const text = provider.doc.getText();
    return {
      ...{ front, provider, text, clock, errors, kill },
      async type(typed) {
        text.insert(text.length, typed);
        provider.flush().catch(() => {});
        await front.outbox.unsent();
      },
      async clearStorage() {
        const before = errors.length;
        await endSession();
        disk = new MemoryStorage();
        endSession = await startSession();
        await until(() => errors.includes('StorageCleared', before));
        await front.outbox.unsent();
      },
    };
  }
  return browser;
}
