/** Takes one app through three versions and a rollback, on three brokers, while pages in a browser write. */
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { chromiumOrAll, type Tab, type TabBrowser } from '../../support/tab-browsers.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { startBoardCluster, type Entrance } from './board-cluster.ts';
import type { Board } from './board-page.ts';
import { RELEASES, type Version } from './releases.ts';

declare const board: Board;

const WRITE_INTERVAL_MS = 150;

class Person {
  /** With the version of the page that has written each. */
  readonly written = new Map<string, Version>();
  readonly errors = new Set<string>();
  readonly name: string;
  readonly entrance: Entrance;
  #tab: Tab | undefined;
  #version: Version = 1;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(name: string, entrance: Entrance) {
    this.name = name;
    this.entrance = entrance;
  }

  load(browser: TabBrowser, version: Version): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#tab !== undefined) await this.#noteErrors().then(() => this.#tab!.close());
      const tab = await browser.open(`${this.entrance.origin}/#${this.name}/${version}`);
      await until(() => tab.evaluate(() => 'board' in globalThis));
      [this.#tab, this.#version] = [tab, version];
    });
  }

  write(): Promise<void> {
    return this.#inTurn(async () => {
      const id = `${this.name}${this.written.size}`;
      await this.#tab!.evaluate(([it, moved]) => board.write(it!, moved!), [id, this.name]);
      this.written.set(id, this.#version);
    });
  }

  status(): Promise<ReturnType<Board['status']>> {
    return this.#inTurn(() =>
      this.#noteErrors().then(() => this.#tab!.evaluate(() => board.status())),
    );
  }

  copy(): Promise<ReturnType<Board['copy']>> {
    return this.#inTurn(() => this.#tab!.evaluate(() => board.copy()));
  }

  async #noteErrors(): Promise<void> {
    for (const error of await this.#tab!.evaluate(() => board.errors())) this.errors.add(error);
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => {});
    return done;
  }
}

describe.each(chromiumOrAll)('an app in $name', ({ start }) => {
  it('goes through three versions and a rollback, and no write is lost or refused', async () => {
    await using cluster = await startBoardCluster();
    await using profile = await temporaryFolder();
    await using browser = await start(profile.path);
    const people: Person[] = [];
    for (const name of ['ann', 'bob', 'away'])
      people.push(new Person(name, await cluster.entrance()));
    const [ann, bob, away] = people as [Person, Person, Person];
    const room = () => cluster.newest().room('board');
    for (const { name } of people)
      await room().publish('cards', { key: name, value: { column: '' } });
    await Promise.all(people.map((person) => person.load(browser, 1)));
    await expect.poll(async () => Object.keys((await away.copy()).cards)).toHaveLength(3);
    away.entrance.isOpen = false;
    await away.load(browser, 1);
    for (const _ of [1, 2, 3]) await away.write();

    let isWriting = true;
    const writing = Promise.all(
      [ann, bob].map(async (person) => {
        for (; isWriting; await sleep(WRITE_INTERVAL_MS)) await person.write();
      }),
    );
    try {
      await cluster.replace(1, 2);
      await ann.load(browser, 2);
      // Which of the two it is depends on the version of Bob's server.
      await until(
        async () => (await bob.status()).outdated !== undefined || bob.errors.has('ServerOutdated'),
      );
      await cluster.replace(2, 2);
      await cluster.replace(3, 2);
      await until(async () => (await bob.status()).outdated !== undefined);
      await bob.load(browser, 2);

      await cluster.replace(1, 3);
      await ann.load(browser, 3);
      // The row of the page that is away gets the new version, so its old updates have to be lifted.
      await room().publish('cards', { key: 'away', value: { status: 'taken', priority: 7 } });
      await until(async () => (await room().read('likes')).length > 0);
      await cluster.replace(1, 2);
      await until(async () => (await ann.status(), ann.errors.has('ServerOutdated')));
      for (const id of [1, 2, 3]) await cluster.replace(id, 3);
    } finally {
      isWriting = false;
      await writing;
    }

    expect(await away.status()).toMatchObject({ pending: 9 });
    away.entrance.isOpen = true;
    await away.load(browser, 1);
    await expect
      .poll(() => away.status())
      .toMatchObject({ pending: 0, outdated: expect.stringContaining('newer version') });
    await Promise.all([bob, away].map((person) => person.load(browser, 3)));
    for (const person of people)
      await expect.poll(() => person.status()).toMatchObject({ pending: 0, refused: 0 });

    const { cards, notes, likes } = RELEASES[3];
    const valuesOf = async (topic: typeof notes) =>
      (await room().read(topic, { last: 1000 })).map(({ value }) => value);
    const stored = {
      cards: Object.fromEntries((await room().read(cards)).map(({ key, value }) => [key, value])),
      notes: await valuesOf(notes),
      likes: await valuesOf(likes!),
    };
    const priorityOf = (version: Version): number => (version === 1 ? 0 : version);
    for (const person of people) {
      const written = [...person.written];
      const isOwn = (it: unknown): boolean => (it as { id: string }).id.startsWith(person.name);
      expect(stored.notes.filter(isOwn)).toEqual(
        written.map(([id, version]) => ({ id, priority: priorityOf(version) })),
      );
      expect(stored.likes.filter(isOwn)).toEqual(
        written.flatMap(([id, version]) => (version === 3 ? { id } : [])),
      );
      for (const [id, version] of written)
        expect(stored.cards[id]).toEqual({ status: 'new', priority: priorityOf(version) });
      expect(stored.cards[person.name]).toEqual({
        status: written.at(-1)![0],
        priority: person === away ? 7 : 0,
      });
      await expect.poll(() => person.copy()).toEqual(stored);
      const expected = ['PageOutdated', 'ServerOutdated', 'ClusterUnavailable'];
      expect([...person.errors].filter((error) => !expected.includes(error))).toEqual([]);
    }
  });
});
