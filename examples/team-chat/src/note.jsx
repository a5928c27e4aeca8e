import { defaultKeymap } from '@codemirror/commands';
import { EditorView, keymap, placeholder } from '@codemirror/view';
import { useStore } from 'odradek/react';
import { RoomProvider } from 'odradek/yjs';
import { useEffect, useRef, useState } from 'react';
import { yCollab, yUndoManagerKeymap } from 'y-codemirror.next';
import { Unsent, hueOf } from './parts.jsx';
import { notes } from './topics.js';

/**
 * A text that everybody in the room edits at once, with their cursors.
 * @param {{ room: import('odradek/app').Room, user: string }} props
 */
export function Note({ room, user }) {
  const parent = useRef(null);
  const [provider, setProvider] = useState(undefined);
  const [discards, setDiscards] = useState(0);
  useEffect(() => {
    const shared = new RoomProvider(room, notes);
    const [color, colorLight] = [1, 0.25].map(
      (alpha) => `oklch(0.5 0.12 ${hueOf(user)} / ${alpha})`,
    );
    shared.awareness.setLocalStateField('user', { name: user, color, colorLight });
    const text = shared.doc.getText();
    const editor = new EditorView({
      parent: parent.current,
      doc: text.toString(),
      extensions: [
        yCollab(text, shared.awareness),
        keymap.of([...yUndoManagerKeymap, ...defaultKeymap]),
        placeholder('Everybody in this room can write here.'),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': 'Shared note' }),
      ],
    });
    setProvider(shared);
    return () => {
      editor.destroy();
      shared.doc.destroy();
    };
  }, [room, user, discards]);
  const { error, hasUnsent } = useStore(provider) ?? {};
  // The editor still has the discarded text, so it begins again with a new document.
  const discard = () => provider.discard().then(() => setDiscards(discards + 1));
  return (
    <section className="stack" aria-label="Note">
      <div className="row">
        <h2 className="grow">Shared note</h2>
        {hasUnsent && <Unsent />}
      </div>
      <div className="editor" ref={parent} />
      {error && (
        <p className="error" role="alert">
          {error.message}
        </p>
      )}
      {error && hasUnsent && (
        <p>
          <button onClick={() => provider.resume()}>Send again</button>{' '}
          <button onClick={discard}>Discard my changes</button>
        </p>
      )}
    </section>
  );
}
