// The page of bound-input.test.ts: inputs whose text is a row's.
import { createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { declareCards } from './cards.ts';

export async function start({ openRooms, topic, mutation, useRow, useDraft, usePendingWrites }) {
  const { cards, rename } = declareCards({ topic, mutation });
  const [name, typed] = decodeURIComponent(location.hash.slice(1)).split('/');
  const rooms = await openRooms({ name: 'cards', user: 'ann' });
  const room = rooms.room(name);

  const input = (id, value, change) =>
    createElement('input', { id, value, onChange: ({ target }) => change(target.value) });
  // A component of its own, so that its renders cannot hide a late one of the inputs.
  const Pending = () => createElement('output', null, usePendingWrites(room).length);
  function Form({ onShown }) {
    const { row } = useRow(room, cards, 'update');
    const draft = useDraft(useRow(room, cards, 'mutation').row?.value.title, (title) =>
      room.mutate(rename, { key: 'mutation', title }),
    );
    if (row === undefined) return null;
    return createElement(
      'form',
      { ref: onShown },
      input('update', row.value.title, (title) => room.update(cards, 'update', { title })),
      input('mutation', ...draft),
      createElement(Pending),
    );
  }

  const app = (globalThis.app = {
    rooms,
    focus(id) {
      document.getElementById(id).focus();
      document.activeElement.setSelectionRange(4, 4);
    },
    /** The text with a bar for the caret. */
    shown() {
      const { value, selectionStart } = document.activeElement;
      return [...value].toSpliced(selectionStart, 0, '|').join('');
    },
    settled: () => rooms.flush().then(app.shown),
  });
  await new Promise((onShown) =>
    createRoot(document.body).render(createElement(Form, { onShown })),
  );
  if (typed !== undefined) await type(app, typed);
}

/** A test cannot control WebKit. Some keys follow each other at once, and some follow the server's answer. */
async function type(app, text) {
  const seen = { update: [], mutation: [] };
  for (const [id, steps] of Object.entries(seen)) {
    app.focus(id);
    for (const [at, key] of [...text].entries()) {
      document.execCommand('insertText', false, key);
      steps.push(at % 3 === 2 ? await app.settled() : app.shown());
    }
  }
  await fetch(`/result?${encodeURIComponent(JSON.stringify(seen))}`);
}
