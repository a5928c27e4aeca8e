// The page of bound-input.test.ts: an input whose only state is a row.
import { createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { declareCards } from './cards.ts';

export async function start({ openRooms, topic, mutation, useRow }) {
  const { cards } = declareCards({ topic, mutation });
  const [name, typed] = decodeURIComponent(location.hash.slice(1)).split('/');
  const rooms = await openRooms({ name: 'cards', user: 'ann' });
  const room = rooms.room(name);
  const input = await new Promise((ref) => {
    function Title() {
      const { row } = useRow(room, cards, 'a');
      const onChange = ({ target }) => room.update(cards, 'a', { title: target.value });
      return row && createElement('input', { ref, value: row.value.title, onChange });
    }
    createRoot(document.body).render(createElement(Title));
  });
  input.focus();
  input.setSelectionRange(4, 4);

  /** The text with a bar for the caret. */
  const shown = () => [...input.value].toSpliced(input.selectionStart, 0, '|').join('');
  const settled = () => rooms.flush().then(shown);
  if (typed === undefined) return { settled };

  // A test cannot control WebKit. Some keys follow each other at once, and some follow the server's answer.
  const seen = [];
  for (const [at, key] of [...typed].entries()) {
    document.execCommand('insertText', false, key);
    seen.push(at % 3 === 2 ? await settled() : shown());
  }
  await fetch(`/result?${encodeURIComponent(JSON.stringify(seen))}`);
}
