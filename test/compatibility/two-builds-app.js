// The page of two-builds.test.ts, the same for both builds.
import { declareCards } from '../page/cards.ts';

export function install({ openRooms, topic, mutation }) {
  const { cards, vote } = declareCards({ topic, mutation });
  const problems = [];
  const onError = (error) => problems.push(String(error));
  addEventListener('unhandledrejection', ({ reason }) => onError(reason));
  addEventListener('error', ({ error }) => onError(error));

  let [received, receivedMax] = [0, Infinity];
  globalThis.WebSocket = class extends WebSocket {
    constructor(...address) {
      super(...address);
      super.addEventListener('message', (event) => {
        if (received > receivedMax) event.stopImmediatePropagation();
        else received += event.data.byteLength;
      });
    }
  };

  const counts = new Set();
  let room, rows, timeline;
  const app = (globalThis.app = {
    /** After `bytesMax`, this tab hears no more of the server. */
    async open(name, bytesMax) {
      receivedMax = bytesMax ?? Infinity;
      app.rooms = await openRooms({ name: 'cards', user: 'ann', transport: 'websocket', onError });
      room = app.rooms.room(name);
      [rows, timeline] = [room.rows(cards), room.timeline('messages')];
      rows.subscribe(() => counts.add(rows.getSnapshot().rows.size));
      timeline.subscribe(() => {});
    },
    /** A call, an update and a message. */
    async write(text) {
      await room.mutate(vote, 'k0');
      await room.update(cards, 'k1', { title: text });
      await room.publish('messages', { value: text });
    },
    shown: () => ({
      count: rows.getSnapshot().rows.size,
      votes: rows.get('k0')?.value.votes,
      title: rows.get('k1')?.value.title,
      messages: timeline.getSnapshot().messages.map(({ value }) => value),
      pending: app.rooms.getSnapshot().pending,
      problems: [...problems, ...app.rooms.getSnapshot().problems],
    }),
    offsets: () =>
      Array.from(rows.getSnapshot().rows, ([key, { offset }]) => `${key}@${offset}`)
        .sort()
        .join(),
    /** Each number of rows that this tab has shown, other than none. */
    counts: () => [...counts].filter((count) => count > 0),
    received: () => received,
    /** How many rows of an unfinished load are stored. */
    async stored() {
      const resultOf = (request) =>
        new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
      const database = await resultOf(indexedDB.open('odradek.rooms/cards'));
      const reading = database
        .transaction('tables')
        .objectStore('tables')
        .get(['copies', `rows|${room.name}|cards`]);
      database.close();
      return (await resultOf(reading))?.draft?.load?.loaded ?? 0;
    },
  });
}
