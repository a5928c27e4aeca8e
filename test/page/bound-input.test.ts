/** React resets a controlled input to its old text, and so moves the caret, unless the row changes within the event. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OTHER_BROWSERS } from '../support/other-browsers.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { INSTALLED, cards, importPathOf, startRoomsSite, type RoomsSite } from './rooms-site.ts';

const SOURCE = `import { mutation, openRooms, topic } from 'odradek/app';
  import { useRow } from 'odradek/react';
  import { start } from ${importPathOf('bound-input-app.js')};
  globalThis.started = start({ openRooms, topic, mutation, useRow });`;

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  site = await startRoomsSite({ input: [INSTALLED, SOURCE] });
});
afterAll(async () => {
  await browser.close();
  await site[Symbol.asyncDispose]();
});

/** Returns the address of its page. */
async function createCard(room: string): Promise<string> {
  await site.broker.room(room).publish(cards, { key: 'a', value: { title: 'Buy milk', votes: 0 } });
  return `${site.files.origin}/input/#${room}`;
}

async function visit(context: BrowserContext, room: string): Promise<Page> {
  const page = await context.newPage();
  await page.goto(await createCard(room));
  await settled(page);
  return page;
}

const settled = (page: Page): Promise<string> =>
  page.evaluate('started.then((it) => it.settled())');
const stored = async (room: string): Promise<string | undefined> =>
  (await site.broker.room(room).read(cards))[0]?.value?.title;

it('keeps text and caret in Chromium, in the leading tab and in another', async () => {
  await using context = await patientContext(browser);
  for (const room of ['leading', 'other']) {
    const page = await visit(context, room);
    await page.keyboard.type('frex');
    expect(await settled(page)).toBe('Buy frex|milk');
    await page.keyboard.press('Backspace');
    await page.keyboard.type('sh 4006381333931 ');
    expect(await settled(page)).toBe('Buy fresh 4006381333931 |milk');
    expect(await stored(room)).toBe('Buy fresh 4006381333931 milk');
  }
});

it('does not interrupt an input method', async () => {
  await using context = await patientContext(browser);
  const page = await visit(context, 'composed');
  const devtools = await context.newCDPSession(page);
  for (const text of ['に', 'にほ', 'にほん']) {
    const caret = { selectionStart: text.length, selectionEnd: text.length };
    await devtools.send('Input.imeSetComposition', { text, ...caret });
    expect(await settled(page)).toBe(`Buy ${text}|milk`);
  }
  await devtools.send('Input.insertText', { text: '日本' });
  expect(await settled(page)).toBe('Buy 日本|milk');
  expect(await stored('composed')).toBe('Buy 日本milk');
});

it.each(Object.keys(OTHER_BROWSERS))('keeps text and caret in %s', async (name) => {
  await using _ = await OTHER_BROWSERS[name]!(`${await createCard(name)}/fresh%20`);
  expect(await site.result()).toEqual(
    ['f', 'fr', 'fre', 'fres', 'fresh', 'fresh '].map((typed) => `Buy ${typed}|milk`),
  );
  expect(await stored(name)).toBe('Buy fresh milk');
});
