/**
 * The owner of a partition may lack a handler, or have an older version of its topic. A deploy soon ends that. If it
 * lasts, the servers that have the handler follow the partition themselves.
 */
import { atPartition, type Call, type InPartition } from '../peers/calls/api.ts';
import type { Services } from '../services.ts';
import type { Owner, Shares } from '../peers/shares/api.ts';
import { Changes } from '../waiting.ts';
import type { HandlerCalls } from './handler-calls.ts';

const LOOK_MS = 30_000;

const keyOf = (handler: string, partition: number): string => `${handler}/${partition}`;

export class StandIns {
  readonly #services: Services;
  readonly #shares: Shares;
  readonly #handlers: readonly HandlerCalls[];
  readonly #onChange: () => void;
  readonly #changes: Changes;
  /** 0 if the owner lacks the handler. */
  readonly #versionAt: Call<InPartition & { readonly handler: string }, number>;
  /** The owners that were asked. */
  readonly #asked = new Map<string, Owner | undefined>();
  readonly #taken = new Set<string>();

  constructor(services: Services, handlers: readonly HandlerCalls[], onChange: () => void) {
    this.#services = services;
    this.#shares = services.shares!;
    this.#handlers = handlers;
    this.#onChange = onChange;
    this.#changes = new Changes(services.clock);
    this.#shares.onChange(() => this.#changes.notify());
    this.#versionAt = atPartition(
      services,
      'version of handler',
      async ({ handler, topic }) =>
        handlers.find((it) => it.handler.name === handler && it.topic === topic)?.version ?? 0,
    );
  }

  has(handler: string, partition: number): boolean {
    return this.#taken.has(keyOf(handler, partition));
  }

  /** Rejects when the server closes. */
  async run(): Promise<void> {
    while (this.#handlers.length > 0) {
      await this.#changes.pause(LOOK_MS);
      for (const calls of this.#handlers)
        for (const place of this.#services.logs.allPartitionsOf(calls.topic))
          void this.#look(calls, place);
    }
  }

  close(): void {
    this.#changes.close();
  }

  async #look(
    { handler: { name: handler }, version }: HandlerCalls,
    place: InPartition,
  ): Promise<void> {
    const { warnings } = this.#services;
    const key = keyOf(handler, place.partition);
    const ownerNow = (): Owner | undefined => this.#shares.ownerOfPartition(place.partition);
    const owner = ownerNow();
    if (this.#asked.get(key) === owner) return;
    this.#asked.set(key, owner);
    try {
      if ((await this.#versionAt({ ...place, handler })) >= version) return;
      warnings.warn('the owner of a partition lacks a handler, so this server runs it', {
        handler,
        ...place,
      });
      await this.#shares.visit(this.#roomIn(place), async () => {
        if (ownerNow() !== owner) return;
        this.#taken.add(key);
        this.#onChange();
        await this.#changes.until(() => ownerNow() !== owner);
        this.#taken.delete(key);
        this.#onChange();
      });
    } catch (error) {
      if (!this.#changes.isClosed)
        warnings.warn('a handler may not run in a partition', { handler, ...place, error });
    }
    this.#asked.delete(key);
  }

  #roomIn(place: InPartition): string {
    let number = 0;
    while (!this.#services.logs.isInPartition(`handler/${number}`, place)) number++;
    return `handler/${number}`;
  }
}
