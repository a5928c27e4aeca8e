/** The address names a view, and perhaps an issue that is open above it: #/inbox/ID. */
import { useSyncExternalStore } from 'react';
import { Id } from '../../shared/topics.ts';

const VIEWS = ['board', 'inbox', 'archive'] as const;
export type View = (typeof VIEWS)[number];

export const linkTo = (view: View, issueId?: string): string =>
  issueId ? `#/${view}/${issueId}` : `#/${view}`;

function subscribe(listener: () => void): () => void {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}

export function useRoute(): { view: View; issueId: string | undefined } {
  const [, view, issueId] = useSyncExternalStore(subscribe, () => location.hash).split('/');
  return { view: VIEWS.find((it) => it === view) ?? 'board', issueId: Id.safeParse(issueId).data };
}
