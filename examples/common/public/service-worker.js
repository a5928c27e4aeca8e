// Keeps the page's files, so that the page also opens offline. Each build registers this worker with another query.
const CACHE = `files${location.search}`;
/** After this time, a slow network counts as none. */
const PAGE_TIMEOUT_MS = 3000;

async function keepFiles() {
  const chunks = Object.values(await (await fetch('/files.json')).json());
  const files = new Set(chunks.flatMap(({ file, css = [] }) => [file, ...css]));
  await (await caches.open(CACHE)).addAll(['/', ...files]);
  await self.skipWaiting();
}

/** The build before this one stays, for tabs that still run it. */
async function dropOldFiles() {
  const others = (await caches.keys()).filter((name) => name.startsWith('files') && name !== CACHE);
  await Promise.all(others.slice(0, -1).map((name) => caches.delete(name)));
  await self.clients.claim();
}

/** @param {Request} request */
async function page(request) {
  const late = new Promise((resolve) => setTimeout(resolve, PAGE_TIMEOUT_MS));
  const fresh = fetch(request);
  const response = await Promise.race([fresh, late]).catch(() => undefined);
  if (response && response.status < 500) return response;
  return (await caches.match('/', { cacheName: CACHE, ignoreVary: true })) ?? fresh;
}

/** @param {Request} request */
const asset = async (request) =>
  (await caches.match(request, { ignoreVary: true })) ?? fetch(request);

addEventListener('install', (event) => event.waitUntil(keepFiles()));
addEventListener('activate', (event) => event.waitUntil(dropOldFiles()));
addEventListener('fetch', (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (origin !== location.origin || event.request.method !== 'GET') return;
  if (pathname === '/') event.respondWith(page(event.request));
  else if (pathname.startsWith('/assets/')) event.respondWith(asset(event.request));
});
