/**
 * Implements a counter that several processes can increase at the same time. An update is a compare-and-set: a process
 * reads the counter and writes the new value, and starts over if another process has changed the counter in between.
 */
import { utf8Decode } from '@odradek/protocol';
import { parentOf } from '../tree-path.ts';
import { ensurePath, isRefusal, type TreeReader, type TreeWriter } from './tree-client.ts';

/** If this many attempts fail, too many processes use the counter. Sequential nodes are a better way to count then. */
const COUNTER_ATTEMPTS_MAX = 100;

/**
 * Resolves with the new sum. Rejects with OutcomeUnknown if it is not known whether the number was added: read the
 * counter before you add again.
 */
export async function addToCounter(tree: TreeWriter, path: string, by = 1): Promise<number> {
  await ensurePath(tree, parentOf(path));
  let refusal: unknown;
  for (let attempt = 0; attempt < COUNTER_ATTEMPTS_MAX; attempt++) {
    const node = await tree.get(path);
    const sum = (node === undefined ? 0 : numberOf(node.value, path)) + by;
    if (!Number.isSafeInteger(sum))
      throw new RangeError(`${path} would exceed the range of exact integers`);
    const value = String(sum);
    try {
      await tree.write([
        node === undefined
          ? { op: 'create', path, value }
          : { op: 'set', path, value, expectedVersion: node.version },
      ]);
      return sum;
    } catch (error) {
      if (!isRefusal(error, 'badVersion', 'nodeExists', 'noNode')) throw error;
      refusal = error;
    }
    await tree.sync();
  }
  throw refusal;
}

/** Resolves with 0 if nothing has been added yet. */
export async function readCounter(tree: Pick<TreeReader, 'get'>, path: string): Promise<number> {
  const node = await tree.get(path);
  return node === undefined ? 0 : numberOf(node.value, path);
}

function numberOf(value: Uint8Array, path: string): number {
  const number = Number(utf8Decode(value));
  if (value.length > 0 && Number.isSafeInteger(number)) return number;
  throw new RangeError(`the value of ${path} is not a number: the node is not a counter`);
}
