/**
 * Runs this broker's cluster links, which copy topics from or to another cluster. Links are stored in the local
 * cluster's metadata, so they resume after the broker restarts. The manager watches this metadata: it starts a link
 * when the link is created, and stops it when it is deleted.
 */
import { ErrorCode } from '@odradek/protocol';
import { messageOf } from '@odradek/ports/errors';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { BrokerPlugin } from '../../broker.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';
import type { LinkDirection, LinkNode } from '../../metadata/nodes.ts';
import { LINKS_PATH } from '../../metadata/paths.ts';
import { periodically, type PeriodicTask } from '../../scheduling/periodically.ts';
import type { LinkRunner } from './link-runner.ts';
import { abortOpenTransactions } from './open-transactions.ts';
import { problemOf, type LinkSnapshot, type RunningLink } from './running-link.ts';
import type { LinkService, LinkServices } from './services.ts';
import { decideCreateLink, decideDeleteLink, decidePromoteLink } from './change-links.ts';

export interface LinkManagerOptions {
  readonly services: LinkServices;
  readonly runners: Readonly<Partial<Record<LinkDirection, LinkRunner>>>;
}

interface Entry {
  readonly node: LinkNode;
  readonly link: RunningLink;
  isFinishing: boolean;
  /** Why the last promotion has failed. */
  failure: string | undefined;
  /** Whether the log has said that the link makes no progress. */
  isReported: boolean;
}

const PROGRESS_CHECK_MS = 15_000;

export class LinkManager implements BrokerPlugin, LinkService {
  readonly #options: LinkManagerOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #unwatch: () => void;
  readonly #progressChecks: PeriodicTask;
  /** Changes follow one another, so that a link has ended before one with the same name starts. */
  #aligning: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(options: LinkManagerOptions) {
    this.#options = options;
    const { quorum, links, clock, logger } = options.services;
    this.#progressChecks = periodically(
      'the check of links',
      () => PROGRESS_CHECK_MS,
      clock,
      logger,
      async () => this.#reportProgress(),
    );
    this.#unwatch = quorum.onChange((changes) => {
      if (changes.some((it) => 'path' in it && it.path.startsWith(`${LINKS_PATH}/`)))
        this.#scheduleAlign();
    });
    links.manager = this;
    this.#scheduleAlign();
  }

  /** Resolves when the link is stored and started. */
  async create(name: string, link: LinkNode): Promise<Decision<null>> {
    const { services, runners } = this.#options;
    const runner = runners[link.direction];
    if (runner === undefined)
      return refuse(
        ErrorCode.INVALID_REQUEST,
        `this broker cannot run links with the direction "${link.direction}"`,
      );
    try {
      await runner.check(link);
    } catch (error) {
      return refuse(ErrorCode.INVALID_CONFIG, messageOf(error));
    }
    const created = await services.controller.changeLinks(() =>
      decideCreateLink(name, link, services.image, services.quorum.tree),
    );
    await this.#aligning;
    return created;
  }

  async delete(name: string): Promise<Decision<null>> {
    const { controller, image } = this.#options.services;
    const deleted = await controller.changeLinks(() => decideDeleteLink(name, image));
    await this.#aligning;
    return deleted;
  }

  /** Begins the promotion. `describe` shows its progress, its end, and why it has failed. */
  promote(name: string, isForced: boolean): Decision<null> {
    const node = this.#options.services.image.links.get(name);
    if (node === undefined)
      return refuse(ErrorCode.RESOURCE_NOT_FOUND, `link "${name}" does not exist`);
    if (node.finished !== undefined) return decided(null);
    const entry = this.#entries.get(name);
    if (entry === undefined)
      return refuse(ErrorCode.REQUEST_TIMED_OUT, `link "${name}" has not started yet: try again`);
    if (entry.isFinishing) return decided(null);
    entry.isFinishing = true;
    entry.failure = undefined;
    void this.#promote(name, entry, isForced).catch((error: unknown) => {
      entry.isFinishing = false;
      entry.failure = `the promotion has failed: ${messageOf(error)}`;
      this.#loggerOf(name).warn(entry.failure);
    });
    return decided(null);
  }

  describe(name: string): LinkSnapshot | undefined {
    const node = this.#options.services.image.links.get(name);
    if (node === undefined) return undefined;
    if (node.finished !== undefined) {
      const { topics, incomplete } = node.finished;
      return {
        state: 'finished',
        ...(incomplete !== undefined && { reason: incomplete }),
        topics: topics.map((topic) => ({ topic })),
      };
    }
    const entry = this.#entries.get(name);
    if (entry === undefined) return { state: 'connecting', topics: [] };
    const snapshot = entry.link.getSnapshot();
    const reason = entry.failure ?? snapshot.reason;
    return {
      ...snapshot,
      // `finishing` is shown until the topics are promoted. The link itself would still report `copying`.
      ...(entry.isFinishing && { state: 'finishing' }),
      ...(reason !== undefined && { reason }),
    };
  }

  metrics(): readonly MetricFamily[] {
    if (this.#entries.size === 0) return [];
    const samples = [...this.#entries].map(([name, { link }]) => ({
      labels: { link: name },
      value: problemOf(link.getSnapshot()) === undefined ? 0 : 1,
    }));
    const help = 'Whether a link makes no progress with at least one of its topics';
    return [{ name: 'kafka_link_stalled', help, type: 'gauge', samples }];
  }

  stop(): void {
    this.#isStopped = true;
    void this.#progressChecks.stop();
    this.#unwatch();
    this.#options.services.links.manager = undefined;
    for (const { link } of this.#entries.values()) void link.stop();
    this.#entries.clear();
  }

  async #promote(name: string, entry: Entry, isForced: boolean): Promise<void> {
    const { services } = this.#options;
    const { link } = entry;
    let incomplete: string | undefined;
    if (isForced && link.getSnapshot().state !== 'copying') incomplete = missingIn(link);
    else
      await link.finish().catch((error: unknown) => {
        if (!isForced || this.#isStopped) throw error;
        incomplete = `${missingIn(link)} (${messageOf(error)})`;
      });
    const promoted = await services.controller.changeLinks(() =>
      decidePromoteLink(name, incomplete, services.image, services.clock.wallTimeMs()),
    );
    if (!promoted.ok) throw new Error(promoted.message ?? `error code ${promoted.errorCode}`);
    this.#loggerOf(name).info('the link is promoted: clients may write to its topics', {
      ...(incomplete !== undefined && { incomplete }),
    });
    await abortOpenTransactions(services, services.image.links.get(name)?.finished?.topics ?? []);
  }

  #reportProgress(): void {
    for (const [name, entry] of this.#entries) {
      const reason = problemOf(entry.link.getSnapshot());
      if (entry.isReported === (reason !== undefined)) continue;
      entry.isReported = reason !== undefined;
      if (entry.isReported) this.#loggerOf(name).warn('the link makes no progress', { reason });
      else this.#loggerOf(name).info('the link makes progress again');
    }
  }

  #scheduleAlign(): void {
    this.#aligning = this.#aligning
      .then(() => this.#align())
      .catch((error: unknown) =>
        this.#options.services.logger.error('the links could not be changed', { error }),
      );
  }

  /** Stops links that were deleted or promoted, and starts new ones. */
  async #align(): Promise<void> {
    const { services, runners } = this.#options;
    const { links } = services.image;
    for (const [name, { node, link }] of this.#entries) {
      const known = links.get(name);
      if (known === node) continue;
      this.#entries.delete(name);
      await link.stop();
    }
    for (const [name, node] of links) {
      const runner = runners[node.direction];
      if (this.#isStopped || this.#entries.has(name) || node.finished !== undefined) continue;
      if (runner === undefined) {
        this.#loggerOf(name).error(`this broker cannot run links "${node.direction}" a cluster`);
        continue;
      }
      const link = await runner.run({ ...services, logger: this.#loggerOf(name) }, node);
      if (this.#isStopped) return link.stop();
      this.#entries.set(name, {
        node,
        link,
        isFinishing: false,
        failure: undefined,
        isReported: false,
      });
    }
  }

  #loggerOf(name: string): LinkServices['logger'] {
    return this.#options.services.logger.child({ link: name });
  }
}

/** What may be missing when a link is promoted without its source. */
const missingIn = (link: RunningLink): string => {
  const behind = link.getSnapshot().topics.filter((it) => it.lag === undefined || it.lag > 0);
  const known = behind
    .slice(0, TOPICS_NAMED_MAX)
    .map(({ topic, lag }) => `${topic}: ${lag ?? 'an unknown number of'} offsets`);
  const more = behind.length > known.length ? [`${behind.length - known.length} more topics`] : [];
  return [
    'promoted without the end of the source: records that it received after its last response are missing',
    ...(known.length === 0 ? [] : [`also missing are ${[...known, ...more].join(', ')}`]),
  ].join('; ');
};

const TOPICS_NAMED_MAX = 10;
