/** Reads `pg_node_tree`, the text in which Postgres stores a query after it has resolved all names. */

export type Value = string | null | Node | Value[];

export interface Node {
  /** Such as `QUERY` or `VAR`. */
  readonly is: string;
  readonly [field: string]: Value;
}

export function parseTree(text: string): Value {
  const tokens = text.match(/[(){}]|(?:\\.|[^ \n\t(){}\\])+/gs) ?? [];
  let at = 0;
  function read(): Value {
    const token = tokens[at++];
    if (token === undefined) throw new RangeError('the stored query ends too early');
    if (token === '(') {
      const list: Value[] = [];
      while (tokens[at] !== ')') list.push(read());
      at++;
      return list;
    }
    if (token !== '{') return token === '<>' ? null : token;
    const node: Record<string, Value> = { is: read() };
    while (tokens[at] !== '}') {
      const field = read();
      // The bytes of a constant follow its length, without a name.
      if (typeof field === 'string' && field.startsWith(':')) node[field.slice(1)] = read();
    }
    at++;
    return node as Node;
  }
  return read();
}

/** The outermost nodes in a value. */
export function nodesOf(value: Value | undefined): Node[] {
  if (Array.isArray(value)) return value.flatMap(nodesOf);
  return value && typeof value === 'object' ? [value] : [];
}

/** The nodes at any depth. */
export const allNodesOf = (value: Value): Node[] =>
  nodesOf(value).flatMap((node) => [node, ...allNodesOf(Object.values(node))]);
