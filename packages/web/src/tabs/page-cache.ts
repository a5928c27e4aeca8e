/**
 * Reports when the browser suspends a page, together with its workers, and when the page continues. Browsers suspend
 * the pages in the back/forward cache, and Chromium also freezes hidden tabs.
 */
export interface PageCacheListener {
  /** Called when the browser may suspend the page. The page is suspended or destroyed after this call. */
  readonly stored: () => void;
  /** Called when the page continues. */
  readonly restored: () => void;
}

/** Listens to events of the window or the document, but not to the page's hiding. Returns a function that ends it. */
export function onPageEvents(
  types: readonly string[],
  listener: (event: Event) => void,
): () => void {
  const watching = new AbortController();
  const onEvent = (event: Event): void => {
    const { hidden } = event.target as { hidden?: boolean };
    if (event.type !== 'visibilitychange' || !hidden) listener(event);
  };
  for (const type of types)
    globalThis.addEventListener?.(type, onEvent, { capture: true, signal: watching.signal });
  return () => watching.abort();
}

/** Returns a function that removes the listener. In a worker nothing happens, because only pages have these events. */
export function watchPageCache({ stored, restored }: PageCacheListener): () => void {
  let isStored = false;
  // A page in Chromium's cache gets both kinds of events.
  return onPageEvents(['pagehide', 'freeze', 'pageshow', 'resume'], (event) => {
    // An application may have events of its own with the name `freeze`.
    const { persisted = event.isTrusted } = event as Event & { readonly persisted?: boolean };
    if (!persisted || isStored === ['pagehide', 'freeze'].includes(event.type)) return;
    isStored = !isStored;
    (isStored ? stored : restored)();
  });
}
