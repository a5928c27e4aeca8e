// The page of the scenario `stored-queries`. It shows one list, and lets the scenario fill and search its storage.
import { NOT_STORED, SHOWN, isFound, isShown, issuesOf } from './issues.ts';

/** The storage counts as idle when no transaction has run for so long. */
const IDLE_MS = 300;
const OPEN_QUERIES_MAX = 20;

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const resultOf = (request) =>
  new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));

/** Returns a function that resolves when the storage is idle. */
function watchStorage() {
  let running = 0;
  let endedMs = 0;
  const onEnd = () => {
    running--;
    endedMs = performance.now();
  };
  IDBDatabase.prototype.transaction = new Proxy(IDBDatabase.prototype.transaction, {
    apply(...call) {
      const transaction = Reflect.apply(...call);
      running++;
      for (const type of ['complete', 'abort']) transaction.addEventListener(type, onEnd);
      return transaction;
    },
  });
  return async () => {
    const isBusy = () => running > 0 || performance.now() - endedMs < IDLE_MS;
    while (isBusy()) await pause(50);
  };
}

/** Returns a function that ends the watch, with the longest time for which no timer could run. */
function watchStalls() {
  let lastMs = performance.now();
  let longestMs = 0;
  const tick = () => {
    longestMs = Math.max(longestMs, performance.now() - lastMs);
    lastMs = performance.now();
  };
  const timer = setInterval(tick, 1);
  return () => {
    tick();
    clearInterval(timer);
    return longestMs;
  };
}

/** Resolves with a function that unsubscribes. */
const subscribeUntil = (store, holds) =>
  new Promise((resolve, reject) => {
    const unsubscribe = store.subscribe(() => {
      const snapshot = store.getSnapshot();
      if (snapshot.error) reject(snapshot.error);
      else if (holds(snapshot)) resolve(unsubscribe);
    });
  });

const idsIn = ({ rows }) => rows.map(({ value }) => value.id);

function render({ rows }) {
  const lineOf = ({ value }) =>
    Object.assign(document.createElement('p'), { textContent: value.title });
  document.body.replaceChildren(...rows.map(lineOf));
}

export function install({ openRooms, query, topic }) {
  const whenIdle = watchStorage();
  const issues = issuesOf(topic);
  const opening = openRooms({ name: 'app', user: 'ann', transport: 'websocket' });
  const storeOf = async (options) => query((await opening).room('team'), issues, options);

  async function show() {
    const store = await storeOf(SHOWN);
    await subscribeUntil(store, (snapshot) => {
      render(snapshot);
      return isShown(idsIn(snapshot));
    });
    const shownMs = performance.now();
    const endWatch = watchStalls();
    // The answer is complete when the page has searched its storage for the rows that later answers add.
    if (!store.getSnapshot().isComplete) await subscribeUntil(store, (it) => it.isComplete);
    const completeMs = performance.now();
    await whenIdle();
    return { shownMs, completeMs, stallMs: endWatch() };
  }

  globalThis.app = {
    showing: location.hash === '#show' ? show() : undefined,

    /** The last queries stay open, so that the limit on unused answers evicts none. */
    async store(queries) {
      const open = [];
      for (const options of queries) {
        const store = await storeOf(options);
        open.push(subscribeUntil(store, (it) => it.isComplete));
        if (open.length > OPEN_QUERIES_MAX) (await open.shift())();
      }
      const ends = await Promise.all(open);
      await whenIdle();
      for (const end of ends.slice(0, -1)) end();
    },

    async search() {
      const endWatch = watchStalls();
      const startMs = performance.now();
      await subscribeUntil(await storeOf(NOT_STORED), (it) => isFound(idsIn(it)));
      return { foundMs: performance.now() - startMs, stallMs: endWatch() };
    },

    /** Counts what the storage has. The head of a topic, which is an answer without rows, is no query. */
    async stored() {
      const database = await resultOf(indexedDB.open('odradek.rooms/app'));
      const tables = database.transaction('tables').objectStore('tables');
      const all = (table) => IDBKeyRange.bound([table], [table, []]);
      const [heads, rows] = await Promise.all([
        resultOf(tables.getAll(all('copies'))),
        resultOf(tables.count(all('records|row set|team|issues'))),
      ]);
      database.close();
      return { queries: heads.filter((it) => it.state && !it.isVoid).length, rows };
    },
  };
}
