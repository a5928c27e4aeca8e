/** The kinds of groups that a coordinator has, and its requests to the host for the missing ones. */
import { backoffMs, type Backoff, type TimerHandle } from '@odradek/ports';
import type { GroupKind } from './group-kind.ts';
import type { GroupHost } from './host.ts';
import type { CodecOf, GroupKindName } from './records/codec.ts';
import type { KindRecord } from './records/records.ts';

const RETRY: Backoff = { firstMs: 250, maxMs: 30_000 };

/** One request serves all shards. It lasts until the kind is added, or no shard waits for it any more. */
interface Request {
  /** Undefined while the host is loading. */
  pause: TimerHandle | undefined;
  failures: number;
  /** Why the last attempt failed. */
  problem?: string;
}

export class GroupKinds {
  readonly #host: GroupHost;
  readonly #isAwaited: (name: GroupKindName) => boolean;
  readonly #kinds = new Map<GroupKindName, GroupKind>();
  readonly #requests = new Map<GroupKindName, Request>();

  constructor(host: GroupHost, isAwaited: (name: GroupKindName) => boolean) {
    this.#host = host;
    this.#isAwaited = isAwaited;
  }

  [Symbol.iterator](): IterableIterator<GroupKind> {
    return this.#kinds.values();
  }

  has(name: GroupKindName): boolean {
    return this.#kinds.has(name);
  }

  readonly codecOf: CodecOf<KindRecord> = (name) => {
    const kind = this.#kinds.get(name);
    if (kind === undefined) throw new Error(`the coordinator has no code for ${name} groups`);
    return kind.codec;
  };

  add(kind: GroupKind): void {
    if (this.has(kind.name)) throw new Error(`the coordinator already has ${kind.name} groups`);
    this.#kinds.set(kind.name, kind);
    this.#endRequest(kind.name);
  }

  /** Asks the host to add the kind. Throws if the host cannot load kinds. */
  request(name: GroupKindName): void {
    if (this.#host.loadKind === undefined)
      throw new Error(`the log has records of ${name} groups, but the host cannot load their code`);
    if (this.#requests.has(name)) return;
    const request: Request = { pause: undefined, failures: 0 };
    this.#requests.set(name, request);
    void this.#attempt(name, request);
  }

  problems(): readonly string[] {
    return [...this.#requests.values()].flatMap(({ problem }) => problem ?? []);
  }

  close(): void {
    for (const name of [...this.#requests.keys()]) this.#endRequest(name);
    for (const kind of this) kind.close?.();
  }

  async #attempt(name: GroupKindName, request: Request): Promise<void> {
    const { clock, logger } = this.#host;
    request.pause = undefined;
    if (!this.#isAwaited(name)) return this.#endRequest(name);
    try {
      await this.#host.loadKind?.(name);
      if (!this.has(name)) throw new Error('the host did not add the kind to the coordinator');
    } catch (error) {
      if (this.#requests.get(name) !== request) return;
      const retryMs = backoffMs(RETRY, request.failures++);
      const message = `could not load the code for ${name} groups; all groups in the same partitions of __consumer_offsets wait for the next attempt`;
      logger.error(message, { retryMs, error });
      request.problem = `${message} (${String(error)})`;
      request.pause = clock.setTimeout(() => void this.#attempt(name, request), retryMs);
    }
  }

  #endRequest(name: GroupKindName): void {
    const pause = this.#requests.get(name)?.pause;
    if (pause !== undefined) this.#host.clock.clearTimeout(pause);
    this.#requests.delete(name);
  }
}
