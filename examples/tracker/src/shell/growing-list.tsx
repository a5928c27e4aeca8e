import { useRoomStatus, type QueryView } from 'odradek/react';
import { useEffect, useRef, useState, type ReactNode } from 'react';
import { useTeam } from '../team.ts';

const STEP = 20;

interface Props<Item> {
  readonly items: readonly Item[];
  /** Where the items come from. */
  readonly query: QueryView<unknown>;
  readonly className: string;
  readonly children: (item: Item) => ReactNode;
}

/** Loads and renders more items whenever the user scrolls near the end, so a long list costs no more than a short one. */
export function GrowingList<Item>({ items, query, className, children }: Props<Item>): ReactNode {
  const ref = useRef<HTMLUListElement>(null);
  const [count, setCount] = useState(STEP);
  const hasMore = items.length > count;
  const { loadMore, isComplete, error } = query;
  const needsMore = query.hasMore && isComplete && items.length < count + STEP;
  const isOffline = useRoomStatus(useTeam().board).state === 'offline';
  useEffect(() => {
    if (needsMore) loadMore();
  }, [needsMore, loadMore]);
  useEffect(() => {
    if (!hasMore) return;
    const observer = new IntersectionObserver(
      (entries) => entries.some((it) => it.isIntersecting) && setCount(count + STEP),
      { root: ref.current, rootMargin: '50%' },
    );
    observer.observe(ref.current!.lastElementChild!);
    return () => observer.disconnect();
  }, [count, hasMore]);
  return (
    <ul ref={ref} className={className}>
      {items.slice(0, count).map(children)}
      {(hasMore || !isComplete) && (
        <li className="empty">
          {error?.message ?? (isOffline && !hasMore ? 'There may be more online' : 'Loading')}
        </li>
      )}
    </ul>
  );
}
