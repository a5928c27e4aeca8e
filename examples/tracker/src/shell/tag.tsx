import { X } from 'lucide-react';
import type { CSSProperties, ReactNode } from 'react';
import { hueOf } from './avatar.tsx';

/** One label of an issue. With `onRemove` it is a button. */
export function Tag({ label, onRemove }: { label: string; onRemove?: () => unknown }): ReactNode {
  const look = { className: 'tag', style: { '--hue': hueOf(label) } as CSSProperties };
  const text = <span className="clipped">{label}</span>;
  if (onRemove === undefined) return <span {...look}>{text}</span>;
  return (
    <button {...look} type="button" aria-label={`Remove ${label}`} onClick={onRemove}>
      {text} <X />
    </button>
  );
}
