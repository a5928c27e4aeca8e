// Keeps the page's files, so that the page also opens offline.
async function keepFiles() {
  const chunks = Object.values(await (await fetch('/files.json')).json());
  const files = new Set(chunks.flatMap(({ file, css = [] }) => [file, ...css]));
  await (await caches.open('files')).addAll(['/', ...files]);
}
const kept = (request) => caches.match(request, { ignoreSearch: true, ignoreVary: true });

addEventListener('install', (event) => event.waitUntil(keepFiles()));
addEventListener('fetch', (event) =>
  event.respondWith(fetch(event.request).catch(() => kept(event.request))),
);
