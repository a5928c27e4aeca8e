import { standardKeymap } from '@codemirror/commands';
import { EditorView, keymap, placeholder } from '@codemirror/view';
import type { Room } from 'odradek/app';
import { useStore } from 'odradek/react';
import { RoomProvider } from 'odradek/yjs';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import { yCollab, yUndoManagerKeymap } from 'y-codemirror.next';
import { descriptions } from '../../shared/descriptions.ts';
import { hueOf } from '../shell/avatar.tsx';
import { Banner } from '../shell/banners.tsx';
import { useName, useTeam } from '../team.ts';

/** A text that everybody edits at once, with their cursors. */
export default function Description({ room }: { room: Room }): ReactNode {
  const name = useName(useTeam().userId);
  const parent = useRef<HTMLDivElement>(null);
  const [provider, setProvider] = useState<RoomProvider>();
  // A document keeps the text that was discarded, so the editor then begins with a new one.
  const [discards, setDiscards] = useState(0);
  const { error, hasUnsent } = useStore(provider) ?? {};

  useEffect(() => {
    const shared = new RoomProvider(room, descriptions);
    const text = shared.doc.getText();
    const editor = new EditorView({
      parent: parent.current!,
      doc: text.toString(),
      extensions: [
        yCollab(text, shared.awareness),
        keymap.of([...yUndoManagerKeymap, ...standardKeymap]),
        placeholder('Describe it. Everybody can write here at the same time.'),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ 'aria-label': 'Description', spellcheck: 'true' }),
      ],
    });
    setProvider(shared);
    return () => {
      editor.destroy();
      shared.doc.destroy();
    };
  }, [room, discards]);

  useEffect(() => {
    const color = (opacity: number): string => `oklch(0.5 0.15 ${hueOf(name)} / ${opacity})`;
    provider?.awareness.setLocalStateField('user', {
      name,
      color: color(1),
      colorLight: color(0.25),
    });
  }, [provider, name]);

  return (
    <>
      <div ref={parent} className="editor" />
      {provider && error && (
        <Banner isError text={error.message}>
          {hasUnsent && (
            <>
              <button onClick={() => provider.resume()}>Try again</button>
              <button onClick={() => provider.discard().then(() => setDiscards(discards + 1))}>
                Discard
              </button>
            </>
          )}
        </Banner>
      )}
    </>
  );
}
