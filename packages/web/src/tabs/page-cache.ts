/**
 * Reports when a page enters or leaves the browser's back/forward cache. A cached page is suspended, together with its
 * workers.
 */
export interface PageCacheListener {
  /** Called when the browser may put the page into the cache. The page is suspended or destroyed after this call. */
  readonly stored: () => void;
  /** Called when the user has returned to the page. */
  readonly restored: () => void;
}

/** Returns a function that removes the listener. In a worker nothing happens, because only pages have these events. */
export function watchPageCache({ stored, restored }: PageCacheListener): () => void {
  const onHide = (event: Event): void => {
    if (isPersisted(event)) stored();
  };
  const onShow = (event: Event): void => {
    if (isPersisted(event)) restored();
  };
  globalThis.addEventListener('pagehide', onHide);
  globalThis.addEventListener('pageshow', onShow);
  return () => {
    globalThis.removeEventListener('pagehide', onHide);
    globalThis.removeEventListener('pageshow', onShow);
  };
}

const isPersisted = (event: Event): boolean =>
  (event as Event & { readonly persisted: boolean }).persisted;
