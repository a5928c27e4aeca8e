import { useState } from 'react';

/**
 * Binds an input to a value that `write` changes a moment later, as a mutation or an asynchronous schema does. React would
 * put the old text back meanwhile, and move the caret. Returns what the input shows, and the function for its changes.
 */
export function useDraft<T>(
  value: T,
  write: (next: T) => Promise<unknown>,
): readonly [shown: T, change: (next: T) => Promise<void>] {
  const [draft, setDraft] = useState<{ readonly value: T }>();
  const change = async (next: T): Promise<void> => {
    const own = { value: next };
    setDraft(own);
    try {
      await write(next);
    } finally {
      setDraft((last) => (last === own ? undefined : last));
    }
  };
  return [draft ? draft.value : value, change];
}
