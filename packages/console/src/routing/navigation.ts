/**
 * Stores which view of the console is open, as a path such as "/topics/orders". Normally, the path is part of the
 * page's URL. But if the console is embedded in another application, the path is kept only in memory.
 */
export interface Navigation {
  /** The current place, such as "/topics/orders". */
  readonly place: string;
  /** Returns the `href` for a link to a place. */
  hrefOf(place: string): string;
  go(place: string, options?: { readonly replace?: boolean }): void;
  /** Calls the listener after each change of the place. Returns a function that removes the listener. */
  onMoved(listener: () => void): () => void;
}

/**
 * Stores the place behind the `#` of the page's address. So every place can be linked, and the server serves only one
 * page.
 */
export const navigateByHash = (window: Window): Navigation => ({
  get place() {
    return window.location.hash.slice(1);
  },
  hrefOf: (place) => `#${place}`,
  go(place, { replace = false } = {}) {
    if (!replace) {
      window.location.hash = place;
      return;
    }
    window.history.replaceState(null, '', `#${place}`);
    window.dispatchEvent(new HashChangeEvent('hashchange'));
  },
  onMoved(listener) {
    window.addEventListener('hashchange', listener);
    return () => window.removeEventListener('hashchange', listener);
  },
});

/** Does not change the page's address. The console handles clicks on its links itself. */
export const navigateInMemory = (start = ''): Navigation => {
  const listeners = new Set<() => void>();
  let place = start;
  return {
    get place() {
      return place;
    },
    hrefOf: (to) => `#${to}`,
    go(to) {
      place = to;
      for (const listener of listeners) listener();
    },
    onMoved(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
};
