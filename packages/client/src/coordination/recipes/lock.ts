/**
 * Implements a distributed lock with ZooKeeper's recipe. Each process that requests the lock creates a numbered ticket
 * in Odradek's coordination tree. A ticket is like an ephemeral sequential znode in ZooKeeper. The process whose ticket
 * has the lowest number holds the lock. Each waiting process watches only the ticket before its own, so a release wakes
 * only one process.
 */
import { asyncDispose, type AbortSignalLike } from '@odradek/ports';
import { throwIfAborted } from '../../errors/retry.ts';
import { OutcomeUnknown, TreeRefused } from '../tree-errors.ts';
import { childPath, nameOf } from '../tree-path.ts';
import {
  ATTEMPTS_MAX,
  ensurePath,
  removeOwn,
  when,
  type TreeClient,
  type TreeReader,
} from './tree-client.ts';

/** A lock that was acquired, or a leadership. Leaving the scope of `await using` releases it. */
export interface HeldLock extends AsyncDisposable {
  readonly path: string;
  /** Larger for each new holder. */
  readonly fence: number;
  /**
   * Whether the lock is still held. Reading this property sends no request. The client uses its own clock to tell
   * whether the session has timed out, so the result is right only if that clock and the cluster's run at the same
   * speed. `fence` does not depend on clocks.
   */
  readonly isHeld: boolean;
  /**
   * Resolves when the lock is no longer held: after `release`, after the end of the session, or when its node was
   * deleted.
   */
  readonly lost: Promise<void>;
  /**
   * Releases the lock. Further calls have no effect. If the call rejects, the lock is released at the latest when the
   * session ends.
   */
  release(): Promise<void>;
}

export interface LockOptions {
  /**
   * Each request for the lock creates a child node under the lock's path. This is the value of that node, which other
   * clients can read.
   */
  readonly value?: Uint8Array | string;
  /**
   * Gives up the place in the queue: the call rejects with ClientClosed. Has no effect on a lock that is already held.
   */
  readonly signal?: AbortSignalLike;
}

const TICKET = 'ticket-';
/** The number of digits of a sequential node. */
const DIGITS = 10;

/** Waits for the lock. Rejects when the session ends or at the signal. Then the place in the queue is given up. */
export async function acquireLock(
  tree: TreeClient,
  path: string,
  { value = '', signal }: LockOptions = {},
): Promise<HeldLock> {
  throwIfAborted(signal);
  const tickets = new Tickets(tree, path);
  try {
    const ticket = await tickets.take(value);
    for (;;) {
      const names = await ticketsOf(tree, path);
      const place = names.indexOf(nameOf(ticket));
      if (place < 0) throw await whyGone(tree, ticket);
      if (place === 0) return await heldLock(tree, path, ticket, tickets);
      const before = childPath(path, names[place - 1]!);
      const isGone = async () => ((await tree.get(before)) === undefined ? true : undefined);
      await when(tree, { path: before, scope: 'node' }, isGone, signal);
    }
  } catch (error) {
    await tickets.release().catch(() => {});
    throw error;
  }
}

/** Returns the tickets in the order in which they get the lock. */
export async function ticketsOf(
  tree: Pick<TreeReader, 'children'>,
  path: string,
): Promise<readonly string[]> {
  const names = ((await tree.children(path)) ?? []).filter((name) => name.startsWith(TICKET));
  return names.sort((a, b) => (a.slice(-DIGITS) < b.slice(-DIGITS) ? -1 : 1));
}

/**
 * The tickets of one attempt to get the lock. Normally there is only one ticket. But if the response to its creation is
 * lost, the client does not know whether the ticket exists. The names of the tickets begin with a unique text, so the
 * client can search for them. If it finds none, it creates another ticket, and deletes the first one if that appears
 * later.
 */
class Tickets {
  readonly #tree: TreeClient;
  readonly #path: string;
  readonly #prefix: string;
  #ticket: string | undefined;
  /** The result of creating a ticket was lost, so another ticket may still appear. */
  #isUncertain = false;
  #isReleased = false;

  constructor(tree: TreeClient, path: string) {
    this.#tree = tree;
    this.#path = path;
    this.#prefix = `${TICKET}${tree.uniqueName()}-`;
  }

  async take(value: Uint8Array | string): Promise<string> {
    await ensurePath(this.#tree, this.#path);
    const path = childPath(this.#path, this.#prefix);
    for (let attempt = 1; ; attempt++) {
      try {
        const { results } = await this.#tree.write([
          { op: 'create', path, value, ephemeral: true, sequential: true },
        ]);
        return (this.#ticket = results[0]!.path);
      } catch (error) {
        if (!(error instanceof OutcomeUnknown) || attempt === ATTEMPTS_MAX) throw error;
        this.#deleteLateTickets();
        await this.#tree.sync();
        const [found] = await this.#own();
        if (found !== undefined) return (this.#ticket = found);
      }
    }
  }

  async release(): Promise<void> {
    this.#isReleased = true;
    const tickets = this.#isUncertain ? await this.#own() : [this.#ticket];
    for (const ticket of tickets) if (ticket !== undefined) await removeOwn(this.#tree, ticket);
  }

  async #own(): Promise<readonly string[]> {
    const names = await ticketsOf(this.#tree, this.#path);
    return names
      .filter((name) => name.startsWith(this.#prefix))
      .map((name) => childPath(this.#path, name));
  }

  /** Deletes unwanted tickets as they appear. This ends with the session, because no ticket can outlast it. */
  #deleteLateTickets(): void {
    if (this.#isUncertain) return;
    this.#isUncertain = true;
    const clear = async (): Promise<void> => {
      for (const ticket of await this.#own())
        if (this.#isReleased || (this.#ticket !== undefined && ticket !== this.#ticket))
          await removeOwn(this.#tree, ticket);
    };
    const unwatch = this.#tree.watch(
      { path: this.#path, scope: 'children' },
      () => void clear().catch(() => {}),
      () => {},
    );
    this.#tree.onEnd(unwatch);
  }
}

/**
 * Returns the lock with its fence, which is the position of the ticket in the log of all changes. So each holder has a
 * larger fence than all earlier holders.
 *
 * A holder may not notice that its session has ended, and may continue to write to a resource. So the resource should
 * remember the largest fence, and reject writes with a smaller one.
 */
async function heldLock(
  tree: TreeClient,
  path: string,
  ticket: string,
  tickets: Tickets,
): Promise<HeldLock> {
  const node = await tree.get(ticket);
  if (node === undefined) throw gone(ticket);
  let isOver = false;
  const isGone = async () => ((await tree.get(ticket)) === undefined ? true : undefined);
  const end = (): void => {
    isOver = true;
  };
  const lost = when(tree, { path: ticket, scope: 'node' }, isGone).then(end, end);
  let releasing: Promise<void> | undefined;
  const release = (): Promise<void> => {
    end();
    return (releasing ??= tickets.release());
  };
  return {
    path,
    fence: node.createdAt,
    get isHeld() {
      return !isOver && tree.isSessionOpen;
    },
    lost,
    release,
    [asyncDispose]: release,
  };
}

/**
 * Returns why the ticket is gone. If the session has ended, the error says so, because the end of the session has
 * deleted the ticket.
 */
async function whyGone(tree: TreeClient, ticket: string): Promise<Error> {
  let reason: Error | undefined;
  const forget = tree.onEnd((error) => (reason = error));
  // If the session has ended already, `onEnd` reports that in the next microtask.
  await Promise.resolve();
  await Promise.resolve();
  forget();
  return reason ?? gone(ticket);
}

const gone = (ticket: string): TreeRefused =>
  new TreeRefused('noNode', `${ticket} was deleted by another client`);
