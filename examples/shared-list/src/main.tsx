import { createCollection, localOnlyCollectionOptions, useLiveQuery } from '@tanstack/react-db';
import { openRooms } from 'odradek/app';
import { topicCollection } from 'odradek/tanstack-db';
import type { RefusedChange } from 'odradek/tanstack-db';
import { createRoot } from 'react-dom/client';
import { Status, credentials } from './status';

interface Item {
  id: string;
  text: string;
  isDone: boolean;
  addedMs: number;
}

const rooms = await openRooms({ name: 'shared-list', user: 'guest', credentials });
const refused = createCollection(
  localOnlyCollectionOptions({ getKey: ({ id }: RefusedChange<string, Item>) => id }),
);
const items = createCollection(
  topicCollection({
    bus: rooms,
    room: 'list',
    topic: 'items',
    getKey: ({ id }: Item) => id,
    onRefused: (change) => void refused.insert(change),
  }),
);

function add(form: FormData): void {
  const text = String(form.get('text'));
  const id = crypto.getRandomValues(new Uint32Array(4)).join('-');
  items.insert({ id, text, isDone: false, addedMs: Date.now() });
}

function SharedList() {
  const list = useLiveQuery((q) => q.from({ item: items }).orderBy(({ item }) => item.addedMs));
  const refusals = useLiveQuery(refused);
  return (
    <>
      <form action={add}>
        <input name="text" aria-label="New item" required />
        <button>Add</button>
      </form>
      <ul>
        {list.data.map(({ id, text, isDone, $hasPendingWrites }) => (
          <li key={id}>
            <label>
              <input
                type="checkbox"
                checked={isDone}
                onChange={() => items.update(id, (item) => void (item.isDone = !isDone))}
              />
              {text}
            </label>
            {$hasPendingWrites && <em> not sent yet</em>}
            <button onClick={() => items.delete(id)}>Delete</button>
          </li>
        ))}
      </ul>
      {refusals.data.map(({ id, value, reason, discard }) => (
        <p key={id} role="alert">
          The server has refused “{value?.text.slice(0, 20)}”: {reason}
          <button onClick={() => discard().then(() => refused.delete(id))}>OK</button>
        </p>
      ))}
      <Status rooms={rooms} />
    </>
  );
}

createRoot(document.querySelector('main')!).render(<SharedList />);
