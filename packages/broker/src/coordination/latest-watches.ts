/**
 * Ensures that at most one WatchTree request waits on each connection. With this request, a client waits for changes of
 * the coordination tree, a tree of nodes like the one in ZooKeeper (docs/coordination.md). The request lists the
 * client's watches, which name the nodes to observe. To add or remove a watch, the client sends a new request with the
 * complete list. The previous request then ends, and returns the changes that it has found.
 */
import type { WaitLimits } from './tree-waits.ts';

interface Watch {
  isReplaced: boolean;
  end: (() => void) | undefined;
}

/** A client needs only one connection for all its watches. */
export class LatestWatches {
  /** The keys are the `onClosed` functions of the connections. */
  readonly #watches = new WeakMap<WaitLimits['onClosed'], Watch>();

  /** Replaces the watch of a connection. Returns an `onClosed` whose listener also runs when a newer watch follows. */
  replace(onClosed: WaitLimits['onClosed']): WaitLimits['onClosed'] {
    const watch: Watch = { isReplaced: false, end: undefined };
    const previous = this.#watches.get(onClosed);
    this.#watches.set(onClosed, watch);
    if (previous !== undefined) {
      previous.isReplaced = true;
      previous.end?.();
    }
    return (end) => {
      watch.end = end;
      // The newer watch arrived before this one began to wait.
      if (watch.isReplaced) void Promise.resolve().then(end);
      return onClosed(end);
    };
  }
}
