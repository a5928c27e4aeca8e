/** React resets a controlled input to its old text, and so moves the caret, unless the row changes within the event. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { OTHER_BROWSERS } from '../support/other-browsers.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import {
  INSTALLED,
  call,
  cards,
  importPathOf,
  startRoomsSite,
  type RoomsSite,
} from './rooms-site.ts';

const SOURCE = `import { mutation, openRooms, topic } from 'odradek/app';
  import * as hooks from 'odradek/react';
  import { start } from ${importPathOf('bound-input-app.js')};
  start({ openRooms, topic, mutation, ...hooks });`;

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  site = await startRoomsSite({ input: [INSTALLED, SOURCE] });
});
beforeEach(() => site.setOnline(true));
afterAll(async () => {
  await browser.close();
  await site[Symbol.asyncDispose]();
});

/** The keys of the rows, and the ids of their inputs. */
const WAYS = ['update', 'mutation'];

/** Returns the address of their page. */
async function createCards(room: string): Promise<string> {
  for (const key of WAYS)
    await site.broker.room(room).publish(cards, { key, value: { title: 'Buy milk', votes: 0 } });
  return `${site.files.origin}/input/#${room}`;
}

async function visit(context: BrowserContext, room: string): Promise<Page> {
  const page = await context.newPage();
  await page.goto(await createCards(room));
  await page.waitForSelector('input');
  return page;
}

async function expectStored(room: string, title: string): Promise<void> {
  expect(await site.broker.room(room).read(cards)).toMatchObject(
    WAYS.map(() => ({ value: { title } })),
  );
}

it('keeps text and caret in Chromium, in the leading tab and in another, also offline', async () => {
  await using context = await patientContext(browser);
  let page!: Page;
  for (const room of ['leading', 'other']) {
    page = await visit(context, room);
    for (const way of WAYS) {
      await call(page, 'focus', way);
      await page.keyboard.type('frex');
      expect(await call(page, 'settled')).toBe('Buy frex|milk');
      await page.keyboard.press('Backspace');
      await page.keyboard.type('sh ');
      expect(await call(page, 'settled')).toBe('Buy fresh |milk');
    }
    await expectStored(room, 'Buy fresh milk');
  }

  site.setOnline(false);
  await page.waitForFunction("app.rooms.getSnapshot().connection === 'offline'");
  for (const way of WAYS) {
    await call(page, 'focus', way);
    await page.keyboard.type('2 ');
    expect(await call(page, 'shown')).toBe('Buy 2 |fresh milk');
  }
  await expect.poll(() => page.textContent('output')).toBe('4');
  site.setOnline(true);
  await call(page, 'rooms.resume');
  await expect.poll(() => page.textContent('output')).toBe('0');
  await expectStored('other', 'Buy 2 fresh milk');
});

it('does not interrupt an input method', async () => {
  await using context = await patientContext(browser);
  const page = await visit(context, 'composed');
  const devtools = await context.newCDPSession(page);
  for (const way of WAYS) {
    await call(page, 'focus', way);
    for (const text of ['に', 'にほ', 'にほん']) {
      const caret = { selectionStart: text.length, selectionEnd: text.length };
      await devtools.send('Input.imeSetComposition', { text, ...caret });
      expect(await call(page, 'settled')).toBe(`Buy ${text}|milk`);
    }
    await devtools.send('Input.insertText', { text: '日本' });
    expect(await call(page, 'settled')).toBe('Buy 日本|milk');
  }
  await expectStored('composed', 'Buy 日本milk');
});

it.each(Object.keys(OTHER_BROWSERS))('keeps text and caret in %s', async (name) => {
  await using _ = await OTHER_BROWSERS[name]!(`${await createCards(name)}/fresh%20`);
  const steps = ['f', 'fr', 'fre', 'fres', 'fresh', 'fresh '].map((typed) => `Buy ${typed}|milk`);
  expect(await site.result()).toEqual({ update: steps, mutation: steps });
  await expectStored(name, 'Buy fresh milk');
});
