/** Tests in Chromium that uploaded files show as images, and never run. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startSite, type Site } from '../../page/page.ts';
import { pathOf, posts, startFileSite, type FileSite } from './file-site.ts';

const CODE = "localStorage.setItem('ran', 'yes')";
const HTML = `<!doctype html><script>${CODE}</script>`;
const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"><script>${CODE}</script></svg>`;

let files: FileSite;
let site: Site;

beforeAll(async () => {
  files = await startFileSite();
  site = await startSite({ code: '' });
});

afterAll(async () => {
  await site[Symbol.asyncDispose]();
  await files.broker.stop();
});

const urlOf = async (text: string, type: string): Promise<string> =>
  files.base + pathOf('content', await files.store(Buffer.from(text), { type }));

it("runs no uploaded file in the app's origin", async () => {
  await using open = await site.open('');
  const { page } = open;
  const home = new URL('/home', files.base).href;
  await page.context().addCookies([{ name: 'user', value: 'bob', url: home }]);
  await page.route(home, (route) => route.fulfill({ contentType: 'text/html', body: 'the app' }));
  const hasRun = async (): Promise<unknown> => {
    await page.goto(home);
    return page.evaluate("localStorage.getItem('ran') !== null");
  };
  const svg = await urlOf(SVG, 'image/svg+xml');
  for (const url of [svg, await urlOf(HTML, 'text/html'), await urlOf(SVG, 'application/xml')])
    await Promise.all([page.waitForEvent('download'), page.goto(url).catch(() => {})]);
  for (const type of ['text/plain', 'image/png'])
    expect((await page.goto(await urlOf(HTML, type)))!.status()).toBe(200);
  expect(await hasRun()).toBe(false);
  await expect(page.addScriptTag({ url: await urlOf(CODE, 'text/javascript') })).rejects.toThrow(
    'addScriptTag',
  );

  const runsWithout = async (...names: string[]): Promise<unknown> => {
    const response = await fetch(svg, { headers: { cookie: 'user=bob' } });
    const headers = Object.fromEntries(
      [...response.headers].filter(([name]) => !names.includes(name)),
    );
    await page.route(svg, (route) => route.fulfill({ headers, body: SVG }));
    await page.goto(svg);
    return hasRun();
  };
  // The sandbox is enough by itself, and without it this test would see the script run.
  expect(await runsWithout('content-disposition')).toBe(false);
  expect(await runsWithout('content-disposition', 'content-security-policy')).toBe(true);
});

it('shows an image in another origin only with a ticket or with CORS, and not from the cache after the right', async () => {
  await using open = await site.open('');
  const { page } = open;
  const file = await files.store(Buffer.from(SVG), { type: 'image/svg+xml' });
  const url = files.base + pathOf('content', file);
  const withTicket = `${url}?ticket=${await files.ticketFor('bob', file)}`;
  const widthOf = (src: string, crossOrigin: string | null = null): Promise<unknown> =>
    page.evaluate(`{
      const image = Object.assign(new Image(), ${JSON.stringify({ crossOrigin, src })});
      image.decode().then(() => image.width, () => 'refused');
    }`);
  expect(await widthOf(withTicket)).toBe(7);
  await page.context().addCookies([{ name: 'user', value: 'bob', url: site.url }]);
  expect(await widthOf(url)).toBe('refused');
  expect(await widthOf(url, 'use-credentials')).toBe(7);
  await files.room.publish(posts, { key: file.id, value: null });
  await page.goto(site.url);
  expect(await widthOf(withTicket)).toBe('refused');
});
