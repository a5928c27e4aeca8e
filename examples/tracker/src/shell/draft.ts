import { useState } from 'react';
import { useTeam } from '../team.ts';

/** The text of a field that is not submitted yet. It survives a closed panel and a reload of this tab. */
export function useDraft(name: string): [string | null, (text: string | null) => void] {
  const key = `draft ${useTeam().userId} ${name}`;
  const [draft, setDraft] = useState(() => sessionStorage.getItem(key));
  function keep(text: string | null): void {
    setDraft(text);
    if (text === null) sessionStorage.removeItem(key);
    else sessionStorage.setItem(key, text);
  }
  return [draft, keep];
}
