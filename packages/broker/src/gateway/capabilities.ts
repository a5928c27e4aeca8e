/**
 * A gateway forwards its clients' requests to a Kafka cluster. This module determines which API versions and features
 * the gateway offers. A feature, or a version of a forwarded API, is offered only if both the gateway and every broker
 * of the cluster support it.
 */
import {
  ApiKey,
  ErrorCode,
  ODRADEK_VERSION,
  apiVersionsRequest,
  apiVersionsResponse,
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  type NodeId,
} from '@odradek/protocol';
import { describeVersions } from '../handlers/18-api-versions.ts';
import type { Handler } from '../handlers/handler.ts';
import type { Call } from './forwarder.ts';
import type { Upstream, UpstreamApi } from './upstream.ts';

const VERSIONS: UpstreamApi = {
  request: apiVersionsRequest,
  response: apiVersionsResponse,
  version: 3,
};
const CONNECTION_NAME = 'metadata';
/** The newest versions that clients may use. Only brokers use newer versions of these APIs. */
const LATEST_FOR_CLIENTS: ReadonlyMap<number, number> = new Map([[ApiKey.AddPartitionsToTxn, 3]]);
/** APIs that a gateway answers itself, in all versions that this code has. */
const OWN: ReadonlySet<number> = new Set([
  ApiKey.ApiVersions,
  ApiKey.DescribeCluster,
  ApiKey.FindCoordinator,
  ApiKey.InspectRooms,
  ApiKey.SaslAuthenticate,
  ApiKey.SaslHandshake,
]);
/** What every cluster must have. Apache Kafka has it since version 0.11. */
const NEEDED = [
  { apiKey: ApiKey.Produce, name: 'Produce', version: 3 },
  { apiKey: ApiKey.Fetch, name: 'Fetch', version: 4 },
  { apiKey: ApiKey.ListOffsets, name: 'ListOffsets', version: 1 },
  { apiKey: ApiKey.Metadata, name: 'Metadata', version: 4 },
  { apiKey: ApiKey.FindCoordinator, name: 'FindCoordinator', version: 1 },
] as const;
/** Since this version, FindCoordinator has a list of keys. With forwarded logins, the cluster must understand it. */
const KEY_LIST_VERSION = 4;

const maxVersionIn = (apiKeys: ApiVersionsResponse['apiKeys'], key: number): number =>
  apiKeys.find(({ apiKey }) => apiKey === key)?.maxVersion ?? -1;

export class Capabilities {
  readonly #handlers: readonly Handler[];
  readonly #upstream: Upstream;
  readonly #brokers = new Map<NodeId, ApiVersionsResponse>();

  constructor(handlers: readonly Handler[], upstream: Upstream) {
    this.#handlers = handlers;
    this.#upstream = upstream;
  }

  /** Asks the brokers for their versions. Returns the reason why the gateway cannot work with the cluster. */
  async check(brokers: Iterable<NodeId>): Promise<string | undefined> {
    const present = new Set(brokers);
    for (const id of this.#brokers.keys()) if (!present.has(id)) this.#brokers.delete(id);
    const asked = { clientSoftwareName: 'odradek-gateway', clientSoftwareVersion: ODRADEK_VERSION };
    await Promise.allSettled(
      [...present].map(async (id) => {
        const answer = await this.#upstream.ask(id, VERSIONS, asked, {
          connectionName: CONNECTION_NAME,
        });
        this.#brokers.set(id, answer as ApiVersionsResponse);
      }),
    );
    if (this.#brokers.size === 0) return 'no broker of the cluster answers';
    for (const [id, { apiKeys }] of this.#brokers)
      for (const { apiKey, name, version } of NEEDED) {
        const max = maxVersionIn(apiKeys, apiKey);
        if (max < version)
          return `broker ${id} supports ${name} only up to version ${max}: the gateway needs version ${version}, which Apache Kafka has since 0.11`;
      }
    return undefined;
  }

  answer({ request, context }: Call): unknown {
    const handlers = this.#handlers.flatMap((it) => this.#commonOf(it) ?? []);
    const own = describeVersions(handlers, request as unknown as ApiVersionsRequest, context);
    if (own.errorCode !== ErrorCode.NONE || own.finalizedFeatures === undefined) return own;
    const brokers = [...this.#brokers.values()];
    const finalizedFeatures = own.finalizedFeatures.flatMap((feature) => {
      const levels = brokers.map(
        (it) =>
          it.finalizedFeatures.find(({ name }) => name === feature.name)?.maxVersionLevel ?? 0,
      );
      const level = Math.min(feature.maxVersionLevel, ...levels);
      return level > 0 ? [{ ...feature, maxVersionLevel: level, minVersionLevel: level }] : [];
    });
    return { ...own, finalizedFeatures };
  }

  /** The versions of an API that this code and all brokers have. */
  #commonOf(handler: Handler): Handler | undefined {
    const lacksKeyList =
      handler.key === ApiKey.FindCoordinator &&
      [...this.#brokers.values()].some(
        ({ apiKeys }) => maxVersionIn(apiKeys, handler.key) < KEY_LIST_VERSION,
      );
    if (OWN.has(handler.key) && !lacksKeyList) return handler;
    let [min, max] = [handler.advertisedMin, handler.versions[1]];
    max = Math.min(max, LATEST_FOR_CLIENTS.get(handler.key) ?? max);
    for (const { apiKeys } of this.#brokers.values()) {
      const range = apiKeys.find(({ apiKey }) => apiKey === handler.key);
      if (range === undefined) return undefined;
      min = Math.max(min, range.minVersion);
      max = Math.min(max, range.maxVersion);
    }
    return min <= max ? { ...handler, advertisedMin: min, versions: [min, max] } : undefined;
  }
}
