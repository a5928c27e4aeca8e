/**
 * A B+ tree whose copies share their nodes. A change copies only the nodes on its path that another map can reach, so a
 * snapshot costs nothing, and two snapshots are compared without a look at what they share.
 */

/** The keys of one map are all strings or all numbers. */
export type Key = string | number;

/** Both bounds are excluded. */
export interface KeyRange<K extends Key = Key> {
  readonly after?: K | undefined;
  readonly before?: K | undefined;
  /** From the highest key down. */
  readonly isReversed?: boolean | undefined;
}

interface Node<K> {
  /** Only the map that has this token may change the node. */
  readonly owner: object;
  /** 0 for a leaf, whose items are values. */
  readonly height: number;
  /** The highest key of each item. */
  readonly keys: K[];
  readonly items: unknown[];
}

/** A subtree, or with the height -1 a value. */
type Part<K> = readonly [height: number, key: K | undefined, item: unknown];

const ITEMS_MAX = 32;

/** The index of the first key that is not lower. */
function search<K extends Key>(keys: readonly K[], key: K): number {
  let low = 0;
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1;
    if (keys[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class OrderedMap<K extends Key, V> {
  size = 0;
  #owner = {};
  #root: Node<K> = { owner: this.#owner, height: 0, keys: [], items: [] };

  get(key: K): V | undefined {
    for (let node: Node<K> | undefined = this.#root; node;) {
      const at: number = search(node.keys, key);
      if (node.height === 0) return node.keys[at] === key ? (node.items[at] as V) : undefined;
      node = node.items[at] as Node<K> | undefined;
    }
    return undefined;
  }

  /** Undefined deletes the key. */
  set(key: K, value: V | undefined): void {
    const items = this.#set(this.#root, key, value);
    const height = items.length && this.#root.height + 1;
    this.#root =
      items.length === 1
        ? items[0]!
        : { owner: this.#owner, height, keys: items.map(lastKeyOf), items };
  }

  /** A map with the same entries. Changes of either leave the other alone. */
  snapshot(): OrderedMap<K, V> {
    const copy = new OrderedMap<K, V>();
    copy.#root = this.#root;
    copy.size = this.size;
    this.#owner = {};
    return copy;
  }

  /** The values of the first `count` keys in a range. */
  scan({ after, before, isReversed }: KeyRange<K> = {}, count = Infinity): V[] {
    const values: V[] = [];
    const visit = ({ height, keys, items }: Node<K>): void => {
      let from = after === undefined ? 0 : search(keys, after);
      let to = before === undefined ? keys.length : search(keys, before);
      if (keys[from] === after) from++;
      if (height > 0 && to < keys.length) to++;
      while (from < to && values.length < count) {
        const item = items[isReversed ? --to : from++];
        if (height > 0) visit(item as Node<K>);
        else values.push(item as V);
      }
    };
    visit(this.#root);
    return values;
  }

  /** The keys whose values are not the same as in `earlier`, in their order. */
  diff(earlier: OrderedMap<K, V>): [key: K, value: V | undefined, earlier: V | undefined][] {
    const changes: [K, V | undefined, V | undefined][] = [];
    // The next part of each map is at the end of its list.
    const ours: Part<K>[] = [[this.#root.height, undefined, this.#root]];
    const theirs: Part<K>[] = [[earlier.#root.height, undefined, earlier.#root]];
    while (ours.length + theirs.length > 0) {
      const one = ours.at(-1);
      const other = theirs.at(-1);
      const height = Math.max(one?.[0] ?? -1, other?.[0] ?? -1);
      if (height >= 0 && one?.[2] !== other?.[2]) {
        const parts = one?.[0] === height ? ours : theirs;
        const { keys, items } = parts.pop()![2] as Node<K>;
        for (let at = keys.length; at-- > 0;) parts.push([height - 1, keys[at], items[at]]);
        continue;
      }
      const now = one && !(other && other[1]! < one[1]!) ? ours.pop() : undefined;
      const then = other && !(one && one[1]! < other[1]!) ? theirs.pop() : undefined;
      if (now?.[2] !== then?.[2]) changes.push([(now ?? then)![1]!, now?.[2] as V, then?.[2] as V]);
    }
    return changes;
  }

  /** Returns the nodes that take the place of `node`. A node goes when it is empty, and is never merged with another. */
  #set(node: Node<K>, key: K, value: V | undefined): Node<K>[] {
    const owner = this.#owner;
    const { height } = node;
    if (node.owner !== owner)
      node = { owner, height, keys: [...node.keys], items: [...node.items] };
    const { keys, items } = node;
    let at = search(keys, key);
    if (height > 0) {
      at = Math.min(at, keys.length - 1);
      const [child, sibling] = this.#set(items[at] as Node<K>, key, value);
      put(node, at, true, child && lastKeyOf(child), child);
      if (sibling) put(node, at + 1, false, lastKeyOf(sibling), sibling);
    } else {
      this.size -= keys.length;
      put(node, at, keys[at] === key, key, value);
      this.size += keys.length;
    }
    if (keys.length <= ITEMS_MAX) return keys.length > 0 ? [node] : [];
    const half = ITEMS_MAX / 2;
    return [node, { owner, height, keys: keys.splice(half), items: items.splice(half) }];
  }
}

const lastKeyOf = <K>({ keys }: Node<K>): K => keys.at(-1)!;

function put<K>(
  { keys, items }: Node<K>,
  at: number,
  isThere: boolean,
  key: K | undefined,
  item: unknown,
): void {
  if (item === undefined) {
    keys.splice(at, +isThere);
    items.splice(at, +isThere);
  } else if (isThere) {
    keys[at] = key!;
    items[at] = item;
  } else {
    keys.splice(at, 0, key!);
    items.splice(at, 0, item);
  }
}
