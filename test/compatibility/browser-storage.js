// Two functions for a page: `dumpStorage()` returns everything in the origin's OPFS and IndexedDB as
// JSON, and `restoreStorage(dump)` writes it to an origin that has nothing yet. The files of a browser's profile would
// only open in the same version of the browser.
const done = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = request.oncomplete = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
const pack = (_, value) => {
  if (value instanceof Uint8Array)
    return { $bytes: btoa(Array.from(value, (it) => String.fromCharCode(it)).join('')) };
  if (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    value.constructor !== Object
  )
    throw new Error('cannot store a ' + value.constructor.name);
  return value;
};
const unpack = (_, value) =>
  value?.$bytes === undefined
    ? value
    : Uint8Array.from(atob(value.$bytes), (it) => it.charCodeAt(0));

export const dumpStorage = async () => {
  const files = [];
  const walk = async (folder, path) => {
    for await (const [name, entry] of folder)
      if (entry.kind === 'directory') await walk(entry, [...path, name]);
      else
        files.push([[...path, name], new Uint8Array(await (await entry.getFile()).arrayBuffer())]);
  };
  await walk(await navigator.storage.getDirectory(), []);
  const databases = [];
  for (const { name, version } of await indexedDB.databases()) {
    const database = await done(indexedDB.open(name));
    const stores = [];
    for (const store of database.objectStoreNames) {
      const read = database.transaction(store).objectStore(store);
      stores.push([store, ...(await Promise.all([done(read.getAllKeys()), done(read.getAll())]))]);
    }
    database.close();
    databases.push({ name, version, stores });
  }
  return JSON.stringify({ files, databases }, pack);
};

export const restoreStorage = async (dump) => {
  const { files, databases } = JSON.parse(dump, unpack);
  for (const [path, bytes] of files) {
    let folder = await navigator.storage.getDirectory();
    for (const name of path.slice(0, -1))
      folder = await folder.getDirectoryHandle(name, { create: true });
    const file = await (await folder.getFileHandle(path.at(-1), { create: true })).createWritable();
    await file.write(bytes);
    await file.close();
  }
  for (const { name, version, stores } of databases) {
    const opening = indexedDB.open(name, version);
    opening.onupgradeneeded = () => {
      for (const [store, keys, values] of stores) {
        const created = opening.result.createObjectStore(store);
        keys.forEach((key, at) => created.put(values[at], key));
      }
    };
    (await done(opening)).close();
  }
};
