import { useId, useState, type ReactNode, type SyntheticEvent } from 'react';
import { LABELS_MAX, LABEL_LENGTH_MAX } from '../../shared/topics.ts';
import { Tag } from '../shell/tag.tsx';
import { useChange, useLabels } from '../team.ts';

export function Labels({ id, labels }: { id: string; labels: readonly string[] }): ReactNode {
  const change = useChange(id);
  const unused = useLabels().filter(([label]) => !labels.includes(label));
  const suggestions = useId();
  const [text, setText] = useState('');
  const label = text.trim().toLowerCase().slice(0, LABEL_LENGTH_MAX);

  function add(event: SyntheticEvent): void {
    event.preventDefault();
    setText('');
    if (label) void change({ type: 'label', label, isOn: true });
  }

  return (
    <form className="field labels" onSubmit={add}>
      <span>Labels</span>
      <div className="row">
        {labels.map((it) => (
          <Tag
            key={it}
            label={it}
            onRemove={() => change({ type: 'label', label: it, isOn: false })}
          />
        ))}
        {labels.length < LABELS_MAX && (
          <input
            aria-label="New label"
            placeholder="Add a label"
            list={suggestions}
            maxLength={LABEL_LENGTH_MAX}
            value={text}
            onChange={({ target }) => setText(target.value)}
          />
        )}
        {label && <button>Add</button>}
      </div>
      <datalist id={suggestions}>
        {unused.map(([it]) => (
          <option key={it} value={it} />
        ))}
      </datalist>
    </form>
  );
}
