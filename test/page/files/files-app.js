// The page of files.test.ts. `files` is undefined in a page without the code of files.
export function install(openRooms, files) {
  const errors = [];
  let rooms, room;
  const watched = (store) => {
    store.subscribe(() => {});
    return store.getSnapshot();
  };
  globalThis.app = {
    async open(user, url, name) {
      const onError = (error) => errors.push(error.errorName ?? String(error));
      rooms = await openRooms({ name: 'files', url, user, credentials: async () => user, onError });
      room = rooms.room(name);
    },
    errors: () => errors,
    status: () => rooms.getSnapshot(),
    resume: () => rooms.resume(),
    follow: () => watched(room.timeline('messages')).messages.length,
    flush: () => files.uploads(rooms).flush(),
    /** `content` is a text, or a number of bytes that no browser can compress. */
    async send(content, type = 'image/jpeg') {
      const parts = typeof content === 'string' ? [content] : [noise(content)];
      const photo = await files.attach(room, new Blob(parts, { type }));
      await room.publish('messages', { value: { photo } });
      return photo;
    },
    show: (ref, options) => watched(files.file(room, ref, options)),
    keep: (ref) => files.keepFile(room, ref),
    uploads: () =>
      watched(files.uploads(rooms)).map(({ state, progress }) => ({ state, progress })),
    signOut: (options) => rooms.signOut(options).catch(({ name, count }) => ({ name, count })),
    async fetch(url, headers) {
      const response = await fetch(url, { headers });
      return { ...Object.fromEntries(response.headers), text: await response.text() };
    },
    async widthOf(src) {
      const image = Object.assign(new Image(), { src });
      await image.decode();
      return image.naturalWidth;
    },
    /** The number of values in the database of files, or -1 without one. */
    async stored() {
      const found = (await indexedDB.databases()).find(({ name }) =>
        name.startsWith('odradek.files/'),
      );
      if (!found) return -1;
      const database = await done(indexedDB.open(found.name));
      return done(database.transaction('tables').objectStore('tables').count()).finally(() =>
        database.close(),
      );
    },
  };
}

const done = (request) =>
  new Promise((resolve) => request.addEventListener('success', () => resolve(request.result)));

function noise(bytes) {
  let state = 1;
  return Uint32Array.from({ length: bytes / 4 }, () => (state = (state * 48271) % 2147483647));
}
