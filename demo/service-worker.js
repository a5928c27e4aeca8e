/**
 * The service worker of the demo. It stores the page's files in the browser, so the page also opens without a network.
 * The build (vite.config.ts) inserts the list of the files and a version into this script. The version is a hash of the
 * files. So when a file changes, this script changes, too, and the browser installs the new service worker.
 *
 * Each version has a cache of its own. The oldest cache contains the version in use, whichever service worker is
 * active. So an update only deletes caches, and the new service worker is activated when all tabs are closed.
 * `skipWaiting` is not reliable: if a page fetches a file while the old service worker stops, Chromium postpones the
 * activation, and a page that loads during the activation may never get its files.
 */
const VERSION = '__VERSION__';
const FILES = ['__FILES__'];
const PREFIX = 'odradek-demo-';
const CACHE = `${PREFIX}${VERSION}`;

self.addEventListener('install', (event) => {
  // `no-cache`: the browser's HTTP cache may contain an old version of a file without a hash in its name, so the
  // browser asks the server whether each file has changed.
  const requests = FILES.map((file) => new Request(file, { cache: 'no-cache' }));
  event.waitUntil(caches.open(CACHE).then((cache) => cache.addAll(requests)));
});

self.addEventListener('activate', (event) => event.waitUntil(deleteOlderCaches()));

self.addEventListener('message', (event) => {
  if (event.data === 'update') event.waitUntil(update());
  // From the page of an earlier version, whose service worker reads only its own cache.
  if (event.data === 'take over') self.skipWaiting();
});

self.addEventListener('fetch', (event) => {
  const { method, url } = event.request;
  if (method !== 'GET' || !url.startsWith(self.registration.scope)) return;
  event.respondWith(answer(event.request));
});

/** The oldest cache comes first. */
const cacheNames = async () => (await caches.keys()).filter((name) => name.startsWith(PREFIX));

async function deleteOlderCaches() {
  for (const name of await cacheNames()) {
    if (name === CACHE) return;
    await caches.delete(name);
  }
}

async function update() {
  await deleteOlderCaches();
  for (const tab of await self.clients.matchAll({ includeUncontrolled: true }))
    if (tab.url.startsWith(self.registration.scope)) tab.postMessage('updated');
}

async function answer(request) {
  const [cacheName = CACHE] = await cacheNames();
  const file = request.mode === 'navigate' ? './' : request;
  return (await caches.match(file, { cacheName, ignoreVary: true })) ?? fetch(request);
}
