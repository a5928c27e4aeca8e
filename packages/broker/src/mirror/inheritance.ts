/** Keeps the settings of mirrors in line with those of their source topics, and with their windows. */
import { decided } from '../controller/outcome.ts';
import type { TopicImage } from '../metadata/image.ts';
import type { ConfigNode } from '../metadata/nodes.ts';
import type { BrokerServices } from '../services.ts';
import type { MirrorSource } from './mirror-source.ts';
import {
  isSameConfig,
  mirrorConfig,
  presumedInheritance,
  readSourceConfig,
  withInheritance,
} from './topic-config.ts';

export interface InheritanceOptions {
  readonly services: Pick<BrokerServices, 'clock' | 'controller' | 'image' | 'logger'>;
  readonly source: MirrorSource;
  readonly isStandby: boolean;
  readonly windowOf: (topic: string) => number | undefined;
  readonly onChanged: (topic: string) => void;
}

export interface MirrorSettings {
  readonly config: ConfigNode;
  /** The part of the source's settings and of the window in it. */
  readonly inherited: ConfigNode;
  /** False if the source has said that it does not compact the topic. */
  readonly mayBeCompacted: boolean;
}

/** The interval between two requests for the settings of a topic. */
const REFRESH_MS = 60_000;
const REQUESTS_MAX = 32;

export class Inheritance {
  readonly #options: InheritanceOptions;
  /** By topic name. */
  #checks = new Map<string, { readonly atMs: number; readonly windowMs: number | undefined }>();

  constructor(options: InheritanceOptions) {
    this.#options = options;
  }

  /** The next `update` asks for all topics. */
  forget(): void {
    this.#checks.clear();
  }

  /** The settings that the mirror of a topic should have. If a mirror exists, the changes that were made in it stay. */
  async settingsOf(topic: string): Promise<MirrorSettings> {
    const { services, source, isStandby, windowOf } = this.#options;
    const windowMs = windowOf(topic);
    const theirs = await readSourceConfig(source, topic, isStandby);
    if (theirs.size === 0 && !this.#checks.has(topic))
      services.logger.warn('the source does not tell the settings of a mirrored topic', { topic });
    this.#checks.set(topic, { atMs: services.clock.monotonicMs(), windowMs });
    const mirrorOf = services.image.topics.get(topic)?.mirrorOf;
    const own = (mirrorOf && services.image.topicConfigs.get(topic)) ?? {};
    const before = mirrorOf?.inherited ?? presumedInheritance(own, theirs, windowMs);
    // A setting that the source no longer tells is taken to be unchanged.
    const known = new Map([...Object.entries(before), ...theirs]);
    const inherited = mirrorConfig(known, windowMs, isStandby);
    return {
      config: withInheritance(own, before, inherited),
      inherited,
      mayBeCompacted: theirs.get('cleanup.policy')?.includes('compact') ?? true,
    };
  }

  /** Updates the mirrors that were not checked lately. Returns whether there were any. */
  async update(mirrors: readonly TopicImage[]): Promise<boolean> {
    const { services, windowOf } = this.#options;
    const names = new Set(mirrors.map(({ name }) => name));
    this.#checks = new Map([...this.#checks].filter(([name]) => names.has(name)));
    const due = mirrors.filter(({ name }) => {
      const { atMs = -Infinity, windowMs } = this.#checks.get(name) ?? {};
      return services.clock.monotonicMs() - atMs >= REFRESH_MS || windowMs !== windowOf(name);
    });
    for (let at = 0; at < due.length; at += REQUESTS_MAX)
      await Promise.all(due.slice(at, at + REQUESTS_MAX).map((it) => this.#updateOne(it)));
    return due.length > 0;
  }

  async #updateOne(mirror: TopicImage): Promise<void> {
    const { services, onChanged } = this.#options;
    const { controller, image, logger } = services;
    const topic = mirror.name;
    const { config, inherited, mayBeCompacted } = await this.settingsOf(topic);
    if (!isSameConfig(config, image.topicConfigs.get(topic) ?? {})) {
      const resource = { kind: 'topic', topic } as const;
      const altered = await controller.alterConfig(resource, () => decided(config), false);
      if (!altered.ok)
        return logger.warn('a mirror cannot get new settings', { topic, reason: altered.message });
      onChanged(topic);
    }
    // Without compaction, a mirror of an earlier version cannot have missed a tombstone.
    const stored = await controller.changeMirror(mirror, ({ isComplete = !mayBeCompacted }) => ({
      inherited,
      isComplete,
    }));
    if (!stored.ok)
      logger.warn('the state of a mirror is not stored', { topic, reason: stored.message });
  }
}
