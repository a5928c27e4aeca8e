import { useEffect, useRef, type ComponentProps, type KeyboardEvent, type ReactNode } from 'react';
import { useDraft } from './draft.ts';

interface Props extends ComponentProps<'textarea'> {
  /** Names the draft. */
  readonly name: string;
  readonly label: string;
  readonly action: string;
  readonly initial?: string;
  /** Enter then begins a new line, and Ctrl+Enter saves. */
  readonly isMultiline?: boolean;
  /** Whether it can be saved without a text. */
  readonly mayBeEmpty?: boolean;
  /** It cannot be saved while this is set. */
  readonly isBusy?: boolean;
  /** Further buttons. */
  readonly tools?: ReactNode;
  readonly onSave: (text: string) => Promise<unknown>;
  readonly onDismiss?: () => void;
}

/** A field whose text becomes a write. If the write cannot be stored, the text comes back. */
export function Composer({
  label,
  action,
  initial = '',
  isMultiline,
  mayBeEmpty,
  isBusy,
  tools,
  children,
  onSave,
  onDismiss,
  ...field
}: Props): ReactNode {
  const [draft, setDraft] = useDraft(field.name);
  const text = draft ?? initial;
  const maySave = !isBusy && (mayBeEmpty || text.trim() !== '');
  const ref = useRef<HTMLTextAreaElement>(null);
  useEffect(() => void (ref.current!.selectionStart = ref.current!.value.length), []);

  async function save(): Promise<void> {
    if (!maySave) return;
    ref.current!.focus();
    setDraft(null);
    try {
      await onSave((isMultiline ? text : text.replaceAll(/\s+/g, ' ')).trim());
    } catch (error) {
      setDraft(text);
      throw error;
    }
  }

  function cancel(): void {
    setDraft(null);
    onDismiss?.();
  }

  function onKeyDown(event: KeyboardEvent): void {
    if (event.nativeEvent.isComposing) return;
    if (event.key === 'Enter' && (!isMultiline || event.ctrlKey || event.metaKey)) void save();
    else if (event.key === 'Escape' && onDismiss) cancel();
    else return;
    event.preventDefault();
  }

  return (
    <div className="composer stack">
      <textarea
        {...field}
        ref={ref}
        aria-label={label}
        value={text}
        onChange={({ target }) => setDraft(target.value)}
        onKeyDown={onKeyDown}
      />
      {children}
      <div className="row">
        {tools}
        {onDismiss && <button onClick={cancel}>Cancel</button>}
        <button className="primary" disabled={!maySave} onClick={save}>
          {action}
        </button>
      </div>
    </div>
  );
}
