/** Starts and stops the handlers of an app. */
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { HandlerContext } from '../../app/handler-api.ts';
import type { HandlerFailures } from './api.ts';
import type { Services } from '../services.ts';
import { Turns } from '../users/turns.ts';
import { Changes } from '../waiting.ts';
import { DeferredWrites } from './deferred-writes.ts';
import { FailedWrites } from './failed-writes.ts';
import { dropUnusedShelves, settleFormerHandlers } from './former-handlers.ts';
import { HandlerCalls } from './handler-calls.ts';
import { handlerMetrics } from './handler-metrics.ts';
import type { HandlerParts } from './open-writes.ts';
import { GRACE_MS, PartitionHandler } from './partition-handler.ts';
import type { FollowedPartition } from '../log/followed-partition.ts';
import { endsOf, type LogEnds } from './log-ends.ts';
import { ProgressRow, firstProgress } from './progress.ts';
import { repairLateCall } from './repairs.ts';

/** How long a server that stops tries to store the progress. */
const LAST_SAVE_MS = 1000;
const RETRY_MS = 1000;

interface HandlersOptions {
  readonly localBroker?: { readonly nodeId: number } | undefined;
  readonly isAlone?: boolean | undefined;
}

export interface HandlersHost extends Pick<HandlerContext, 'room'> {
  ready(): Promise<void>;
}

export class Handlers {
  readonly #services: Services;
  readonly #parts: readonly HandlerParts[];
  readonly #holder: string;
  readonly #changes: Changes;
  readonly #running = new Set<PartitionHandler>();
  #abandoned = 0;
  #isStopping = false;

  constructor({ localBroker, isAlone }: HandlersOptions, services: Services, host: HandlersHost) {
    this.#services = services;
    this.#changes = new Changes(services.clock);
    // A broker has the same name after a restart, and so knows that the former holder has gone.
    this.#holder = localBroker
      ? `broker ${localBroker.nodeId}`
      : isAlone
        ? 'alone'
        : services.serverId;
    this.#parts = (services.app.handlers ?? []).map((handler) => {
      const calls = new HandlerCalls(handler, services, host.room, this.#changes);
      const failures = new FailedWrites(services, calls, host.ready);
      const parts = { services, calls, failures, turns: new Turns(handler.concurrency) };
      calls.onLateEnd = (partition, shown) => void repairLateCall(parts, partition, shown);
      return {
        ...parts,
        deferred: services.files && new DeferredWrites(parts, this.#changes, host.ready),
      };
    });
  }

  get areIdle(): boolean {
    return (
      [...this.#running].every(({ isIdle }) => isIdle) &&
      this.#parts.every(({ deferred }) => deferred?.isIdle ?? true)
    );
  }

  /** The logs must be open. */
  async open(): Promise<void> {
    this.#abandoned = await settleFormerHandlers(this.#services);
    for (const { failures } of this.#parts) await failures.open();
    for (const { deferred } of this.#parts) if (deferred) await deferred.open();
    for (const parts of this.#parts) await this.#fixPlaces(parts);
    this.#services.shares?.onChange(() => this.#runOwn());
    this.#runOwn();
    dropUnusedShelves(this.#services).catch((error: unknown) => {
      if (!this.#isStopping)
        this.#services.warnings.warn(
          'the previous rows of a former handler stay until the next start',
          { error },
        );
    });
  }

  /** Also in the partitions of others, whose version of the app may lack the handler while this server takes writes. */
  async #fixPlaces(parts: HandlerParts): Promise<void> {
    const { logs } = this.#services;
    const { topic, handler } = parts.calls;
    let ends: readonly LogEnds[] | undefined;
    for (const place of logs.allPartitionsOf(topic)) {
      const partition = logs.at(topic, place.partition)?.partition;
      if (partition?.isUpToDate === false) {
        void this.#fixPlaceLater(parts, partition);
        continue;
      }
      try {
        if (partition !== undefined)
          await new PartitionHandler(parts, partition, this.#holder).open();
      } catch (error) {
        if (logs.at(topic, place.partition)?.partition === partition) throw error;
      }
      const row = new ProgressRow(logs, handler.name, place);
      if ((await row.read()) !== undefined) continue;
      ends ??= await endsOf(logs, topic);
      await row.replace(
        undefined,
        firstProgress(handler, ends[place.partition]!, this.#services.random),
      );
    }
  }

  /** While a store catches up, only the writes to its own partition wait for the handler. Never rejects. */
  async #fixPlaceLater(parts: HandlerParts, partition: FollowedPartition): Promise<void> {
    const { name } = parts.calls.handler;
    const release = partition.holdWrites(`the handler ${name} has not found its place in the log`);
    while (!partition.changes.isClosed)
      try {
        await new PartitionHandler(parts, partition, this.#holder).open();
        return release();
      } catch (error) {
        if (partition.changes.isClosed) return;
        this.#services.warnings.warn('a handler cannot go on now', { handler: name, error });
        await partition.changes.pause(RETRY_MS).catch(() => {});
      }
  }

  /** One that stops gives its claim back, and only then can it start here again. */
  #runOwn(): void {
    if (this.#isStopping) return;
    for (const handler of this.#running) if (!this.#owns(handler.partition)) handler.stop();
    for (const parts of this.#parts) {
      const running = [...this.#running].filter((handler) => handler.parts === parts);
      const taken = new Set(running.map(({ partition }) => partition.client.partition));
      for (const { partition } of this.#services.logs.partitionsOf(parts.calls.topic))
        if (this.#owns(partition) && !taken.has(partition.client.partition))
          void this.#run(new PartitionHandler(parts, partition, this.#holder));
    }
  }

  #owns({ client, changes }: FollowedPartition): boolean {
    const { shares } = this.#services;
    return (
      !changes.isClosed &&
      (shares === undefined || shares.ownerOfPartition(client.partition) === 'self')
    );
  }

  async #run(handler: PartitionHandler): Promise<void> {
    this.#running.add(handler);
    await handler.run();
    this.#running.delete(handler);
    this.#changes.notify();
    this.#runOwn();
  }

  metrics(): MetricFamily[] {
    return handlerMetrics(this.#parts, [...this.#running], this.#abandoned);
  }

  failuresOf(name: string): HandlerFailures {
    const found = this.#parts.find(({ calls }) => calls.handler.name === name);
    if (found === undefined) throw new RangeError(`the app has no handler ${JSON.stringify(name)}`);
    return found.failures;
  }

  /** Undefined if there is nothing to wait for. */
  close(): Promise<void> | undefined {
    this.#isStopping = true;
    if (this.#running.size === 0) return void this.#changes.close();
    for (const handler of this.#running) handler.stop();
    return this.#changes
      .until(() => this.#running.size === 0, GRACE_MS + LAST_SAVE_MS)
      .then(() => this.#changes.close());
  }
}
