/** Makes a store of Svelte 4 or 5 from any store of rooms, or from the handle of an actor. */
export const svelteStore = <Snapshot>(store: {
  getSnapshot(): Snapshot;
  subscribe(listener: () => void): (() => void) | { unsubscribe(): void };
}): { subscribe(run: (snapshot: Snapshot) => void): () => void } => ({
  subscribe(run) {
    const end = store.subscribe(() => run(store.getSnapshot()));
    run(store.getSnapshot());
    return typeof end === 'function' ? end : () => end.unsubscribe();
  },
});
