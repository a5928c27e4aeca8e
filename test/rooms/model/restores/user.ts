/** One user's page, which reads the tasks in one of several ways. */
import type { Connection } from '@odradek/ports';
import type { RefusedWrite, Room, RoomFront } from '@odradek/rooms/client';
import { query } from '@odradek/rooms/strict';
import { ClientPage, watched, type RoomsWorld } from '@odradek/simulator/testing/rooms';
import { holdMessages } from '../../../../packages/simulator/src/testing/client-page.ts';
import type { EarlierClient } from '../releases/device.ts';
import { ROOM, tasks, type Task } from './app.ts';

/** 'earlier' is a page of 0.3.0 with `rows`. */
export type Reading = 'rows' | 'query' | 'follow' | 'earlier';

export class User {
  readonly page: ClientPage;
  readonly reading: Reading;
  readonly front: RoomFront;
  readonly room: Room;
  /** What `onRefused` has got, by id. */
  readonly refusals = new Map<string, RefusedWrite>();
  /** A task as the page shows it now. */
  readonly shown: (key: string) => Task | undefined;
  isOnline = true;
  /** What the present connection loses. */
  #lost: 'answers' | 'all' | undefined;

  constructor(world: RoomsWorld, name: string, reading: Reading, earlier?: EarlierClient) {
    this.page = new ClientPage(world, name);
    this.reading = reading;
    if (reading === 'earlier') this.page.client = earlier!;
    this.page.onConnection = (connection) => this.#makeLossy(connection);
    this.front = this.page.front();
    this.front.onRefused((write) => this.refusals.set(write.id, write));
    this.room = this.front.room(ROOM);
    this.shown = reading === 'follow' ? this.#follow() : this.#watch(earlier);
  }

  setOnline(isOnline: boolean): void {
    this.isOnline = isOnline;
    this.page.setOffline(!isOnline);
  }

  /** The page takes itself for online, until its connection ends. */
  loseMessages(lost: 'answers' | 'all'): void {
    this.#lost = lost;
  }

  #makeLossy(connection: Connection): void {
    const send = connection.send.bind(connection);
    this.#lost = undefined;
    connection.send = (chunks) => this.#lost === 'all' || send(chunks);
    holdMessages(connection, () => this.#lost !== undefined);
  }

  #watch(earlier: EarlierClient | undefined): User['shown'] {
    const { reading, room } = this;
    const described = reading === 'earlier' ? earlier!.topic('tasks', { keep: 'latest' }) : tasks;
    const rows = room.rows(described as typeof tasks);
    if (reading !== 'query') {
      watched(rows);
      return (key) => rows.get(key)?.value;
    }
    const snapshot = watched(query(room, tasks, { limit: 10 }));
    return (key) => snapshot().rows.find((row) => row.key === key)?.value;
  }

  #follow(): User['shown'] {
    const rows = new Map<string, Task | undefined>();
    const loop = this.room.follow(tasks, { from: 'earliest', onReset: () => rows.clear() });
    const run = async (): Promise<void> => {
      for await (const { key, value } of loop) rows.set(key!, value ?? undefined);
    };
    run().catch((error: Error) => this.page.errors.push(error));
    return (key) => rows.get(key);
  }
}
