import { useState } from 'react';
import { useTeam } from '../team.ts';

const useKey = (name: string): string => `draft ${useTeam().userId} ${name}`;

/** The text of a field that is not submitted yet. It survives a closed panel and a reload of this tab. */
export function useDraft(name: string): [string | null, (text: string | null) => void] {
  const key = useKey(name);
  const [draft, setDraft] = useState(() => sessionStorage.getItem(key));
  function keep(text: string | null): void {
    setDraft(text);
    if (text === null) sessionStorage.removeItem(key);
    else sessionStorage.setItem(key, text);
  }
  return [draft, keep];
}

/** As `useDraft`, for a list. A change gets the present list, because it may come from a call that began before the last render. */
export function useDraftList<Item>(
  name: string,
): [Item[], (change: (items: Item[]) => Item[]) => void] {
  const key = useKey(name);
  const [draft, keep] = useDraft(name);
  const parse = (text: string | null): Item[] => JSON.parse(text ?? '[]') as Item[];
  return [
    parse(draft),
    (change) => keep(JSON.stringify(change(parse(sessionStorage.getItem(key))))),
  ];
}
