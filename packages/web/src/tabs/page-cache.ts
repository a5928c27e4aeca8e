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

/** Returns a function that removes the listener. In a worker nothing happens, because only pages have these events. */
export function watchPageCache({ stored, restored }: PageCacheListener): () => void {
  const watching = new AbortController();
  let isStored = false;
  // A page in Chromium's cache gets both kinds of events.
  const on = (type: string, isStoring: boolean): void =>
    globalThis.addEventListener(
      type,
      (event) => {
        // An application may have events of its own with the name `freeze`.
        const { persisted = event.isTrusted } = event as Event & { readonly persisted?: boolean };
        if (!persisted || isStored === isStoring) return;
        isStored = isStoring;
        (isStoring ? stored : restored)();
      },
      // `freeze` and `resume` are events of the document.
      { capture: true, signal: watching.signal },
    );
  for (const type of ['pagehide', 'freeze']) on(type, true);
  for (const type of ['pageshow', 'resume']) on(type, false);
  return () => watching.abort();
}
