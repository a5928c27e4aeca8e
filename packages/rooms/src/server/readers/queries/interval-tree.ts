/** Finds the ranges that contain a key. It is an AVL tree by their beginnings, whose nodes know the highest end below them. */
import type { IndexRange } from '../../../queries/selection.ts';

export interface Interval<Value> {
  readonly from: string;
  readonly to: string;
  readonly value: Value;
  /** Orders those with the same beginning. */
  readonly number: number;
}

interface Node<Value> extends Interval<Value> {
  left: Node<Value> | undefined;
  right: Node<Value> | undefined;
  height: number;
  highest: string;
}

type Side = 'left' | 'right';

export class IntervalTree<Value> {
  #root: Node<Value> | undefined;
  #added = 0;

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  add([from, to]: IndexRange, value: Value): Interval<Value> {
    const number = this.#added++;
    const node = {
      from,
      to,
      value,
      number,
      left: undefined,
      right: undefined,
      height: 1,
      highest: to,
    };
    this.#root = withNode(this.#root, node);
    return node;
  }

  /** Takes a result of `add`, once. */
  remove(interval: Interval<Value>): void {
    this.#root = without(this.#root!, interval);
  }

  /** Leaves alone those that stay the same. */
  replace(
    old: readonly Interval<Value>[],
    ranges: readonly IndexRange[],
    value: Value,
  ): readonly Interval<Value>[] {
    const isKept = (at: number): boolean =>
      old[at]?.from === ranges[at]?.[0] && old[at]?.to === ranges[at]?.[1];
    if (old.length === ranges.length && old.every((_, at) => isKept(at))) return old;
    for (const [at, interval] of old.entries()) if (!isKept(at)) this.remove(interval);
    return ranges.map((range, at) => (isKept(at) ? old[at]! : this.add(range, value)));
  }

  collect(key: string, found: Set<Value>): void {
    collect(this.#root, key, found);
  }

  collectAll(found: Set<Value>): void {
    for (const open = [this.#root]; open.length > 0;) {
      const node = open.pop();
      if (node === undefined) continue;
      found.add(node.value);
      open.push(node.right, node.left);
    }
  }
}

function collect<Value>(node: Node<Value> | undefined, key: string, found: Set<Value>): void {
  for (; node !== undefined && key < node.highest; node = node.right) {
    collect(node.left, key, found);
    if (key < node.from) return;
    if (key < node.to) found.add(node.value);
  }
}

const sideOf = (one: Interval<unknown>, parent: Interval<unknown>): Side =>
  (one.from === parent.from ? one.number < parent.number : one.from < parent.from)
    ? 'left'
    : 'right';

const opposite = (side: Side): Side => (side === 'left' ? 'right' : 'left');

const heightOf = (node: Node<unknown> | undefined): number => node?.height ?? 0;

function withNode<Value>(root: Node<Value> | undefined, node: Node<Value>): Node<Value> {
  if (root === undefined) return node;
  const side = sideOf(node, root);
  root[side] = withNode(root[side], node);
  return balanced(root);
}

function without<Value>(root: Node<Value>, interval: Interval<Value>): Node<Value> | undefined {
  if (root !== interval) {
    const side = sideOf(interval, root);
    root[side] = without(root[side]!, interval);
    return balanced(root);
  }
  if (root.right === undefined) return root.left;
  let next = root.right;
  while (next.left !== undefined) next = next.left;
  next.right = without(root.right, next);
  next.left = root.left;
  return balanced(next);
}

function balanced<Value>(node: Node<Value>): Node<Value> {
  const lean = heightOf(node.left) - heightOf(node.right);
  if (Math.abs(lean) < 2) return measured(node);
  const side = lean > 0 ? 'left' : 'right';
  const child = node[side]!;
  if (heightOf(child[opposite(side)]) > heightOf(child[side]))
    node[side] = raised(child, opposite(side));
  return raised(node, side);
}

/** Returns the child on that side, which takes the node's place. */
function raised<Value>(node: Node<Value>, side: Side): Node<Value> {
  const child = node[side]!;
  node[side] = child[opposite(side)];
  child[opposite(side)] = measured(node);
  return measured(child);
}

function measured<Value>(node: Node<Value>): Node<Value> {
  const { left, right, to } = node;
  node.height = 1 + Math.max(heightOf(left), heightOf(right));
  node.highest = left && left.highest > to ? left.highest : to;
  if (right && right.highest > node.highest) node.highest = right.highest;
  return node;
}
