// The page of files.test.ts. `files` is undefined in a page without the code of files.
export function install(openRooms, files) {
  const errors = [];
  const player = document.createElement('video');
  let rooms, room, token;
  const watched = (store) => {
    store.subscribe(() => {});
    return store.getSnapshot();
  };
  globalThis.app = {
    async open(user, url, name) {
      const onError = (error) => errors.push(error.errorName ?? String(error));
      const credentials = document.cookie ? undefined : async () => token ?? user;
      rooms = await openRooms({ name: 'files', url, user, credentials, onError });
      room = rooms.room(name);
    },
    errors: () => errors,
    status: () => rooms.getSnapshot(),
    resume: () => rooms.resume(),
    follow: () => watched(room.timeline('messages')).messages.length,
    flush: () => files.uploads(rooms).flush(),
    attach: (text) => files.attach(room, new Blob([text])),
    /** `content` is a text, or a number of bytes that no browser can compress. */
    async send(content, type = 'image/jpeg') {
      const parts = typeof content === 'string' ? [content] : [noise(content)];
      const photo = await files.attach(room, new Blob(parts, { type }));
      await room.publish('messages', { value: { photo } });
      return photo;
    },
    write: async (bytes) =>
      void (await room.publish('messages', {
        value: { text: new Uint8Array(noise(bytes * 0.75).buffer).toBase64() },
      })),
    /** Takes all space that is left, as other code of the origin might. */
    async fillUp() {
      const opening = indexedDB.open('other');
      opening.addEventListener('upgradeneeded', () =>
        opening.result.createObjectStore('values', { autoIncrement: true }),
      );
      const database = await done(opening);
      for (let bytes = 2 ** 20; bytes >= 4;) {
        const transaction = database.transaction('values', 'readwrite');
        transaction.objectStore('values').add(noise(bytes));
        await Promise.race([done(transaction, 'complete'), done(transaction, 'abort')]);
        if (transaction.error) bytes /= 2;
      }
    },
    setToken: (next) => (token = next),
    play(ref) {
      files.playFile(room, ref, player);
      player.addEventListener('loadedmetadata', () => player.play(), { once: true });
    },
    pause: () => player.pause(),
    setPlayer: (fields) => void Object.assign(player, fields),
    player() {
      const { src, currentTime, playbackRate, paused, readyState } = player;
      return { src, currentTime, playbackRate, paused, readyState };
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
    /** The number of values in the database of files, apart from its reserve, or -1 without one. */
    async stored() {
      const found = (await indexedDB.databases()).find(({ name }) =>
        name.startsWith('odradek.files/'),
      );
      if (!found) return -1;
      const database = await done(indexedDB.open(found.name));
      const keys = await done(database.transaction('tables').objectStore('tables').getAllKeys());
      database.close();
      return keys.filter(([table]) => table !== 'reserve').length;
    },
  };
}

const done = (request, event = 'success') =>
  new Promise((resolve) => request.addEventListener(event, () => resolve(request.result)));

function noise(bytes) {
  let state = 1;
  return Uint32Array.from({ length: bytes / 4 }, () => (state = (state * 48271) % 2147483647));
}
