import { useEffect, useRef, useState, type ReactNode } from 'react';

const STEP = 20;

interface Props<Item> {
  readonly items: readonly Item[];
  readonly className: string;
  readonly children: (item: Item) => ReactNode;
}

/** Renders more items whenever the user scrolls near the end, so a long list costs no more than a short one. */
export function GrowingList<Item>({ items, className, children }: Props<Item>): ReactNode {
  const ref = useRef<HTMLUListElement>(null);
  const [count, setCount] = useState(STEP);
  const hasMore = items.length > count;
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
      {hasMore && <li className="empty">{items.length - count} more</li>}
    </ul>
  );
}
