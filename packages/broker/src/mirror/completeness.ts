/**
 * Makes sure that mirrors have missed no deletion. A partition that has passed a gap is in doubt (gap-doubts.ts). When
 * it has caught up, the doubt is resolved by the time that has passed, or else by an audit (row-audit.ts).
 *
 * A doubt must outlive the broker. So `mirrorOf.isComplete` is false before the records behind a gap are appended, and
 * becomes true when no partition of the topic is in doubt.
 */
import type { Uuid } from '@odradek/protocol';
import type { ReplicaKey } from '@odradek/replication';
import type { BrokerServices } from '../services.ts';
import type { ComparedLogs } from './compared-logs.ts';
import { GapDoubts, isHarmless, type CopiedResponse } from './gap-doubts.ts';
import type { MirrorSource } from './mirror-source.ts';
import { RowAudit, type AuditResult } from './row-audit.ts';
import { readSourceConfig } from './topic-config.ts';

export interface CompletenessOptions {
  readonly services: Pick<BrokerServices, 'clock' | 'controller' | 'image' | 'logger'>;
  readonly source: MirrorSource;
  /** Undefined while the partition is not fetched, or not verified. */
  readonly logsOf: (key: ReplicaKey) => ComparedLogs | undefined;
  readonly onFault: (key: ReplicaKey, fault: Exclude<AuditResult, 'same'>) => void;
  readonly onResolved: () => void;
}

interface PartitionDoubts {
  readonly gaps: GapDoubts;
  /** The doubts that are being resolved. An audit continues after an interruption. */
  taken: { readonly behindMs: number; audit: RowAudit | undefined } | undefined;
  isResolving: boolean;
  notBeforeMs: number;
}

const RETRY_MS = 5_000;

export class Completeness {
  readonly #options: CompletenessOptions;
  /** By the id of the mirror, and by partition. */
  readonly #topics = new Map<string, PartitionDoubts[]>();
  /** Audits run one after the other, because each needs memory for its keys. */
  #audits: Promise<unknown> = Promise.resolve();

  constructor(options: CompletenessOptions) {
    this.#options = options;
  }

  isInDoubt(key: ReplicaKey): boolean {
    return isInDoubt(this.#of(key));
  }

  /** Call this before the records of the response are appended. */
  async note(key: ReplicaKey, response: CopiedResponse): Promise<void> {
    this.#of(key).gaps.note(response);
    if (response.hasGap) await this.#store(key);
  }

  /** Demands an audit. Call this before further records are appended. */
  async doubt(key: ReplicaKey): Promise<void> {
    this.#of(key).gaps.doubt();
    await this.#store(key);
  }

  /** The partition has all records that the source has reported. Resolves its doubts in the background. */
  caughtUp(key: ReplicaKey): void {
    const { clock, logger } = this.#options.services;
    const doubts = this.#of(key);
    if (!isInDoubt(doubts) || doubts.isResolving || clock.monotonicMs() < doubts.notBeforeMs)
      return;
    doubts.isResolving = true;
    this.#resolve(key, doubts)
      .catch((error: unknown) => {
        doubts.notBeforeMs = clock.monotonicMs() + RETRY_MS;
        if (this.#options.logsOf(key) !== undefined)
          logger.warn('a mirror cannot be compared with its source yet', { ...key, error });
      })
      .finally(() => (doubts.isResolving = false));
  }

  /** Releases the memory for mirrors that no longer exist. */
  prune(): void {
    const { topicsById } = this.#options.services.image;
    for (const topicId of this.#topics.keys())
      if (!topicsById.has(topicId as Uuid)) this.#topics.delete(topicId);
  }

  async #resolve(key: ReplicaKey, doubts: PartitionDoubts): Promise<void> {
    const { source, onFault, onResolved } = this.#options;
    const taken = (doubts.taken ??= { behindMs: doubts.gaps.take()!, audit: undefined });
    const retentionMs = (await readSourceConfig(source, key.topic)).get('delete.retention.ms');
    const isSafe =
      taken.audit === undefined &&
      isHarmless(taken.behindMs, retentionMs === undefined ? undefined : Number(retentionMs));
    if (!isSafe) {
      const audited = this.#audits.then(() => this.#audit(key, taken));
      this.#audits = audited.catch(() => {});
      const result = await audited;
      if (result === undefined) return;
      if (result !== 'same') return onFault(key, result);
    }
    doubts.taken = undefined;
    onResolved();
    await this.#store(key);
  }

  /** Undefined if the audit is interrupted. */
  async #audit(
    key: ReplicaKey,
    taken: NonNullable<PartitionDoubts['taken']>,
  ): Promise<AuditResult | undefined> {
    for (;;) {
      const logs = this.#options.logsOf(key);
      if (logs === undefined) return undefined;
      // The log knows the outcome of a transaction only when the marker is flushed.
      await logs.log.flush();
      const result = await (taken.audit ??= new RowAudit(logs.log.logEndOffset)).step(logs);
      if (result === undefined) continue;
      taken.audit = undefined;
      // If the mirror was truncated meanwhile, the result is not about its present records.
      return this.#options.logsOf(key) === undefined ? undefined : result;
    }
  }

  async #store({ topic, topicId }: ReplicaKey): Promise<void> {
    const stored = await this.#options.services.controller.changeMirror(
      { name: topic, topicId: topicId as Uuid },
      () => ({ isComplete: this.#topics.get(topicId)?.some(isInDoubt) === false }),
    );
    if (!stored.ok)
      throw new Error(`the state of mirror "${topic}" is not stored: ${stored.message}`);
  }

  #of({ topicId, partition }: ReplicaKey): PartitionDoubts {
    const known = this.#topics.get(topicId) ?? [];
    if (partition < known.length) return known[partition]!;
    const topic = this.#options.services.image.topicsById.get(topicId as Uuid);
    // The stored doubt does not name the partition. A partition that is added later has no part in it.
    const isDoubted = known.length === 0 && topic?.mirrorOf?.isComplete !== true;
    while (known.length < Math.max(partition + 1, topic?.partitions.length ?? 0)) {
      const gaps = new GapDoubts();
      if (isDoubted) gaps.doubt();
      known.push({ gaps, taken: undefined, isResolving: false, notBeforeMs: -Infinity });
    }
    this.#topics.set(topicId, known);
    return known[partition]!;
  }
}

const isInDoubt = ({ gaps, taken }: PartitionDoubts): boolean =>
  gaps.hasDoubt || taken !== undefined;
