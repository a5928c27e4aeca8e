/** Loads and starts the parts of one broker when they are needed, and passes the core's events on to them. */
import type { PartitionReplica } from '@odradek/replication';
import type { LiveActors } from '../actors/live-actor.ts';
import { BrokerFailure } from '../broker-options.ts';
import { coreHandlers } from '../handlers/core-handlers.ts';
import type { Handler } from '../handlers/handler.ts';
import type { ClusterMember } from '../membership/cluster-member.ts';
import type { ImageDelta } from '../metadata/image.ts';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { AdvertisedApi, ApiTable } from '../service-interfaces.ts';
import type { BrokerServices } from '../services.ts';
import type { BrokerFacts, Part, PartDeclaration, RunningPart } from './part.ts';

export class Parts implements ApiTable {
  readonly #broker: BrokerFacts;
  /** In the order in which parts start. */
  readonly #catalog: readonly PartDeclaration[];
  readonly #loaded = new Map<string, Part<never>>();
  readonly #running = new Map<string, RunningPart>();
  readonly #handlers = new Map<number, Handler>();
  /** Why parts that were wanted or asked for are not running. */
  readonly #failures = new Map<string, string>();
  #services: BrokerServices | undefined;
  #advertised: readonly AdvertisedApi[] | undefined;
  #phase: 'starting' | 'serving' | 'stopping' | 'closed' = 'starting';

  constructor(broker: BrokerFacts, catalog: readonly PartDeclaration[]) {
    this.#broker = broker;
    this.#catalog = catalog;
  }

  /** Loads the parts that the configuration asks for. Resolves with the membership, if the broker has one. */
  async prepare(): Promise<ClusterMember | undefined> {
    const { isMember, options } = this.#broker;
    // Other members can ask for any part at any time, and ACLs arrive without a request.
    const wantsAll = isMember || options.loadsPartsOnDemand !== true;
    await this.#load(wantsAll ? this.#catalog : this.#withNeeds(this.#wanted()));
    const joining = isMember ? [...this.#loaded.values()].find((it) => it.join) : undefined;
    return joining?.join?.(this.#broker);
  }

  /** Starts the parts that `prepare` has loaded. */
  begin(services: BrokerServices): void {
    this.#services = services;
    this.#offer(coreHandlers);
    this.#start(this.#catalog.filter(({ name }) => this.#loaded.has(name)));
  }

  /** Starts the parts that the metadata asks for. Rejects only if a guard is missing. */
  async startWanted(): Promise<void> {
    await Promise.all(
      this.#wanted().map(({ name, isGuard }) =>
        this.need(name)?.catch((error: Error) => {
          if (isGuard === true) throw error;
          this.#failures.set(name, error.message);
          this.#broker.options.logger.error(error.message);
        }),
      ),
    );
  }

  need(name: string): Promise<void> | undefined {
    if (this.#running.has(name)) return undefined;
    const parts = this.#withNeeds(this.#catalog.filter((it) => it.name === name));
    if (parts.length === 0) throw new Error(`the broker has no part "${name}"`);
    return this.#load(parts).then(() => this.#start(parts));
  }

  get advertised(): readonly AdvertisedApi[] {
    const ofParts = (): readonly AdvertisedApi[] =>
      this.#catalog
        .flatMap(({ apis }) => apis)
        .map(([key, min, max]) => ({ key, advertisedMin: min, versions: [min, max] }));
    return (this.#advertised ??= [...coreHandlers, ...ofParts()]
      .filter(({ key }) => this.#broker.cluster?.serves(key) !== false)
      .sort((a, b) => a.key - b.key));
  }

  handlerOf(key: number): Handler | undefined {
    return this.#handlers.get(key);
  }

  isServed(key: number): boolean {
    const { cluster } = this.#broker;
    return (
      cluster?.serves(key) !== false || this.#catalog.some((it) => it.refusedApis?.includes(key))
    );
  }

  needFor(key: number): Promise<void> | undefined {
    if (this.#handlers.has(key)) return undefined;
    const part = this.#catalog.find(
      ({ apis, refusedApis }) => apis.some(([it]) => it === key) || refusedApis?.includes(key),
    );
    return part && this.need(part.name);
  }

  get names(): readonly string[] {
    return [...this.#running.keys()];
  }

  problems(): readonly string[] {
    const running = [...this.#running.values()];
    return [...this.#failures.values(), ...running.flatMap((it) => it.problems?.() ?? [])];
  }

  actors(): LiveActors {
    return Object.assign({}, ...[...this.#running.values()].map((it) => it.actors));
  }

  metrics(): readonly MetricFamily[] {
    return [...this.#running.values()].flatMap((it) => it.metrics?.() ?? []);
  }

  roleChanged(replica: PartitionReplica): void {
    for (const part of this.#running.values()) part.roleChanged?.(replica);
  }

  metadataChanged(delta: ImageDelta): void {
    for (const part of this.#running.values()) part.metadataChanged?.(delta);
    if (this.#running.size === this.#catalog.length || this.#isEnding) return;
    // A guard that is wanted and missing refuses every request by itself (security/access-gate.ts).
    this.startWanted().catch((error: Error) => this.#broker.options.logger.error(error.message));
  }

  serve(): void {
    this.#phase = 'serving';
    for (const part of this.#running.values()) part.serve?.();
  }

  stop(): void {
    if (this.#isEnding) return;
    this.#phase = 'stopping';
    for (const part of this.#running.values()) part.stop?.();
  }

  close(): void {
    this.#phase = 'closed';
    for (const part of this.#running.values()) part.close?.();
  }

  get #isEnding(): boolean {
    return this.#phase === 'stopping' || this.#phase === 'closed';
  }

  #wanted(): readonly PartDeclaration[] {
    return this.#catalog.filter((it) => !this.#running.has(it.name) && it.isWanted?.(this.#broker));
  }

  #withNeeds(parts: readonly PartDeclaration[]): readonly PartDeclaration[] {
    const names = new Set(parts.map(({ name }) => name));
    for (const name of names)
      for (const needed of this.#catalog.find((it) => it.name === name)?.needs ?? [])
        names.add(needed);
    return this.#catalog.filter(({ name }) => names.has(name));
  }

  async #load(parts: readonly PartDeclaration[]): Promise<void> {
    const { importedParts } = this.#broker.options;
    const load = async (part: PartDeclaration): Promise<void> => {
      try {
        this.#loaded.set(
          part.name,
          (importedParts?.[part.name] as Part<never> | undefined) ?? (await part.load()),
        );
      } catch (cause) {
        const message = `the broker's part "${part.name}" cannot be loaded: ${String(cause)}`;
        // A page has no log, and its client only sees a closed connection.
        this.#failures.set(part.name, message);
        throw new BrokerFailure(message, { cause });
      }
    };
    await Promise.all(parts.filter(({ name }) => !this.#loaded.has(name)).map(load));
  }

  #start(parts: readonly PartDeclaration[]): void {
    const services = this.#services!;
    for (const { name } of parts) {
      if (this.#running.has(name)) continue;
      if (this.#phase === 'closed') throw new BrokerFailure('the broker is stopping');
      const part = this.#loaded.get(name)!;
      const running = part.start(services as never, this.#broker.options);
      Object.assign(services, running.services);
      this.#running.set(name, running);
      this.#failures.delete(name);
      this.#offer(part.handlers);
      if (running.roleChanged !== undefined)
        for (const { replica } of services.replicas.all())
          if (replica.leadership !== undefined) running.roleChanged(replica);
      if (this.#phase === 'serving') running.serve?.();
    }
  }

  #offer(handlers: readonly Handler[]): void {
    for (const handler of handlers) this.#handlers.set(handler.key, handler);
  }
}
