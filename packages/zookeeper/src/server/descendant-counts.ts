/** Counts the nodes below each node, so that getAllChildrenNumber need not walk through a subtree. */
import { parentOf, type ReadonlyTree, type TreeChange } from '@odradek/quorum';
import { toClient, toTree } from '../paths.ts';

export class DescendantCounts {
  /** By the path that clients use. Leaves have no entry. */
  readonly #counts = new Map<string, number>();

  constructor(tree: ReadonlyTree) {
    for (const [path] of tree.descend(toTree('/'))) this.#count(path, 1);
  }

  below(path: string): number {
    return this.#counts.get(path) ?? 0;
  }

  apply(changes: readonly TreeChange[]): void {
    for (const change of changes)
      if (change.kind === 'nodeCreated') this.#count(change.path, 1);
      else if (change.kind === 'nodeDeleted') this.#count(change.path, -1);
  }

  #count(treePath: string, change: 1 | -1): void {
    for (let path = toClient(treePath) ?? '/'; path !== '/';) {
      path = parentOf(path);
      const count = this.below(path) + change;
      if (count === 0) this.#counts.delete(path);
      else this.#counts.set(path, count);
    }
  }
}
