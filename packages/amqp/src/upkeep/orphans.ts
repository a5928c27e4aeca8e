/** Deletes the exclusive and auto-delete queues whose connections have ended together with their server. */
import { unlessGone } from '../errors.ts';
import { idOf, topicOfId } from '../front/queue-desk.ts';
import type { Definition, Queue } from '../store/definitions.ts';
import type { Chores } from './chores.ts';
import type { DeletionTurns } from './deletion-turns.ts';
import type { UpkeepParts } from './parts.ts';

const endsWithConsumers = ({ isAutoDelete, settings }: Queue): boolean =>
  isAutoDelete || settings.expiresMs !== undefined;

export class Orphans {
  readonly #parts: UpkeepParts;
  readonly #chores: Chores;
  readonly #turns: DeletionTurns;
  /** By topic: the queues whose end depends on a server, and what ends the watch of these servers. */
  readonly #watched = new Map<string, { readonly queue: Queue; unwatch: (() => void)[] }>();
  /** Whether a server has ended since the last sweep that has succeeded. */
  #isDue = true;

  constructor(parts: UpkeepParts, chores: Chores, turns: DeletionTurns) {
    this.#parts = parts;
    this.#chores = chores;
    this.#turns = turns;
    parts.definitions.onChange((before, after) => this.#changed(before, after));
    parts.servers.listen({
      onUsers: (id) => this.#watch(topicOfId(id), id),
      onEnded: () => {
        this.#isDue = true;
        if (parts.definitions.isOpen && !chores.isClosed) void this.sweep();
      },
    });
  }

  /** Never rejects. The next sweep repeats what has failed. */
  async sweep(): Promise<void> {
    const { definitions, servers } = this.#parts;
    const isDue = this.#isDue;
    this.#isDue = false;
    const isDone = await this.#chores.attempt(
      'the deletion of the queues of ended servers',
      async () => {
        await definitions.sync();
        // A server is in the log before it declares a queue. So the log is read second.
        const queues = Array.from(this.#watched.values(), ({ queue }) => queue);
        if (queues.length > 0) await servers.sync();
        if (isDue) for (const id of servers.idsWithLedgers) this.#watch(topicOfId(id), id);
        for (const queue of queues) {
          if (this.#chores.isClosed) return;
          const { owner, isAutoDelete } = queue;
          if (owner === undefined ? isDue && isAutoDelete : !servers.has(owner.server))
            await this.#deleteIfOrphan(queue);
        }
      },
    );
    this.#isDue ||= isDue && !isDone;
  }

  /** Call this before a client gets to see a queue. It waits for a silent server, and for an ended queue's dead letters. */
  async meet(name: string): Promise<void> {
    const { definitions } = this.#parts;
    await definitions.barrier()();
    const queue = definitions.get('queue', name);
    if (queue !== undefined) await this.#deleteIfOrphan(queue);
  }

  async #deleteIfOrphan(queue: Queue): Promise<void> {
    if (!(await this.#isOrphan(queue))) return;
    await this.#parts.expiry.awaitDeadLetters(queue);
    await this.#turns.deleteIf(queue.name, (it) => this.#isOrphan(it));
  }

  async #isOrphan(queue: Queue): Promise<boolean> {
    const { client, desk, liveness } = this.#parts;
    const { owner, isAutoDelete, topic } = queue;
    if (owner !== undefined)
      return owner.isListed === true && !(await liveness.isAlive(owner.server));
    const isAbandoned = async (): Promise<boolean> =>
      desk.ledgerOf(await idOf(client, topic))?.hadConsumers === true &&
      (await desk.status({ client }, queue)).consumers === 0;
    return isAutoDelete && (await isAbandoned().catch(unlessGone)) === true;
  }

  #changed(before: Definition | undefined, after: Definition | undefined): void {
    if (before?.kind === 'queue') {
      for (const unwatch of this.#watched.get(before.topic)?.unwatch ?? []) unwatch();
      this.#watched.delete(before.topic);
    }
    if (after?.kind !== 'queue') return;
    const { owner, topic } = after;
    if (owner === undefined ? !endsWithConsumers(after) : !owner.isListed) return;
    const unwatch = owner === undefined ? [] : [this.#parts.liveness.watch(owner.server)];
    this.#watched.set(topic, { queue: after, unwatch });
  }

  #watch(topic: string, id: string): void {
    const { servers, liveness } = this.#parts;
    const watched = this.#watched.get(topic);
    if (watched === undefined || watched.queue.owner !== undefined) return;
    for (const unwatch of watched.unwatch) unwatch();
    watched.unwatch = servers.usersOf(id).map((run) => liveness.watch(run));
  }
}
