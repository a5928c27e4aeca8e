import { expect, it } from 'vitest';
import { campaign } from '../../support/campaign.ts';
import { OTHER_BROWSERS } from '../../support/other-browsers.ts';
import { PersistentBrowser } from '../../support/persistent-browser.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { sendPhotos } from './photos.ts';

const { rounds: photos, report } = campaign('photos', 30);

async function openChromium(url: string): Promise<AsyncDisposable> {
  const profile = await temporaryFolder();
  const browser = await PersistentBrowser.start(profile.path);
  await (await browser.tabs.newPage()).goto(url);
  return { [Symbol.asyncDispose]: () => browser.kill().then(() => profile[Symbol.asyncDispose]()) };
}

it.each(Object.entries({ Chromium: openChromium, ...OTHER_BROWSERS }))(
  '%s sends little more than its photos',
  async (_, openPage) => {
    const figures = await sendPhotos(openPage, photos, [
      'cut',
      'cut',
      'kill',
      'stall',
      'cut',
      'cut',
    ]);
    report(figures);
    expect(figures.sentBytes - figures.bytes).toBeLessThan(9_000_000);
  },
);
