/** Tells the parts of one broker which features its cluster may use, and refuses the requests that need others. */
import { ApiKey, ErrorCode, type Message, type NodeId } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import { FORWARDED_KEYS } from '../controller/forwarded-keys.ts';
import { refusalOf } from '../handlers/refusals.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { Software } from '../metadata/nodes.ts';
import type { ApiSchemas } from '../service-interfaces.ts';
import { describeLacking, floorOf, levelOf, whyOff, type Member } from './levels.ts';
import { EARLY_0_1_0, RELEASE_0_1_0 } from './software.ts';
import { FEATURES, featureNamed, type Feature, type FeatureName } from './table.ts';
import type { Decision } from '../controller/outcome.ts';

export interface FeaturesOptions {
  readonly nodeId: NodeId;
  readonly software: Software;
  readonly image: MetadataImage;
  /** Undefined for a standalone broker, which depends on nobody else. */
  readonly cluster: () => ClusterView | undefined;
}

export interface ClusterView {
  readonly quorum: Pick<QuorumMember, 'snapshot'> | undefined;
  /** Undefined while another node is the controller. */
  readonly controller:
    | { useFeatures(features: readonly Feature[]): Promise<Decision<null>> }
    | undefined;
  softwareOf(nodeId: NodeId): Software | undefined;
}

const ROWS: readonly Feature[] = FEATURES;
const GUARDED_KEYS: ReadonlySet<number> = new Set([
  ApiKey.UpdateFeatures,
  ...ROWS.flatMap((it) => Object.keys(it.neededBy ?? {}).map(Number)),
]);

export class Features {
  readonly software: Software;
  readonly #options: FeaturesOptions;

  constructor(options: FeaturesOptions) {
    this.#options = options;
    this.software = options.software;
  }

  /** This node, the registered brokers and the voters, by id. */
  members(): readonly Member[] {
    const { nodeId: own, software, image } = this.#options;
    const cluster = this.#options.cluster();
    if (cluster === undefined) return [{ nodeId: own, software, isAway: false }];
    const ids = new Set([own, ...image.brokers.keys(), ...(cluster.quorum?.snapshot.voters ?? [])]);
    return [...ids]
      .sort((a, b) => a - b)
      .map((nodeId) => {
        const broker = image.brokers.get(nodeId);
        return nodeId === own
          ? { nodeId, software, isAway: false }
          : {
              nodeId,
              software: broker?.software ?? cluster.softwareOf(nodeId),
              isAway: broker?.fenced === true,
            };
      });
  }

  /** The level in effect for each feature of this version. */
  levels(): ReadonlyMap<string, number> {
    const members = this.members();
    return new Map(ROWS.map(({ name }) => [name, levelOf(name, this.#options.image, members)]));
  }

  /** Why the cluster may not use the feature. Undefined if it may. */
  whyOff(name: FeatureName): string | undefined {
    return this.#whyOff(featureNamed(name)!);
  }

  /** Calls `serve`, unless the request needs a feature that is off. Returns the response. */
  guard(api: ApiSchemas, request: unknown, serve: (request: unknown) => unknown): unknown {
    if (!GUARDED_KEYS.has(api.key)) return serve(request);
    const refused = (errorCode: ErrorCode, errorMessage: string | null): unknown =>
      refusalOf(api.response as Message, request, { errorCode, errorMessage: errorMessage ?? '' });
    const needed = ROWS.filter((it) => it.neededBy?.[api.key]?.(request as never) === true);
    const reason =
      api.key === ApiKey.UpdateFeatures
        ? this.#whyNoUpdates()
        : needed.map((it) => this.#whyOff(it)).find((it) => it !== undefined);
    if (reason !== undefined) return refused(ErrorCode.UNSUPPORTED_VERSION, reason);
    const { image, cluster } = this.#options;
    const controller = cluster()?.controller;
    const changesMetadata =
      FORWARDED_KEYS.has(api.key) && (request as { validateOnly?: boolean }).validateOnly !== true;
    if (controller === undefined || !changesMetadata) return serve(request);
    const unused = needed.filter(
      ({ name, level }) => (image.features?.states[name]?.floor ?? 0) < level,
    );
    if (unused.length === 0) return serve(request);
    const copy = withOwnBytes(request);
    return controller
      .useFeatures(unused)
      .then((it) => (it.ok ? serve(copy) : refused(it.errorCode, it.message)));
  }

  #whyOff(feature: Feature): string | undefined {
    const { image } = this.#options;
    // Each heartbeat of a consumer comes here. It does not have to look at all members.
    if (floorOf(feature.name, image) >= feature.level) return undefined;
    return whyOff(feature, image, this.members());
  }

  #whyNoUpdates(): string | undefined {
    const leaderId = this.#options.cluster()?.quorum?.snapshot.leaderId;
    const leader = this.members().find((it) => it.nodeId === leaderId);
    return [EARLY_0_1_0.version, RELEASE_0_1_0.version].includes(leader?.software?.version ?? '')
      ? `the controller has no feature levels: ${describeLacking([leader!])}`
      : undefined;
  }
}

/** The bytes of a request can be views of a buffer that the connection uses again. */
function withOwnBytes(value: unknown): unknown {
  if (value instanceof Uint8Array) return Uint8Array.from(value);
  if (Array.isArray(value)) return value.map(withOwnBytes);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, withOwnBytes(it)]));
}
