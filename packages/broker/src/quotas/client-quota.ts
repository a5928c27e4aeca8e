/** What connections and handlers need from the part `quotas`. parts/quotas describes each member. */
import type { Principal } from '../security/principal.ts';
import type { ServedApi } from '../service-interfaces.ts';

export interface Quotas {
  /** Undefined while the cluster has no quotas for clients. */
  of(principal: Principal, clientId: string): ClientQuota | undefined;
  limitMutations(
    handler: ServedApi,
    apiVersion: number,
    quota: ClientQuota,
    request: unknown,
    proceed: (request: unknown) => unknown,
  ): unknown;
  throttleTimeOf(quota: ClientQuota, request: FinishedRequest): number;
}

/** The quotas for one request. The methods that return milliseconds return 0 if the client need not wait. */
export interface ClientQuota {
  readonly fetchBytesMax: number;
  produced(bytes: number): number;
  worked(workMs: number): number;
  fetched(bytes: number): number;
  mutates(partitions: number, isStrict: boolean): number;
  throttled(waitMs: number): void;
}

export interface FinishedRequest {
  readonly apiKey: number;
  readonly requestBytes: number;
  readonly workMs: number;
  /** What the handler has returned. It may contain a throttle time already. */
  readonly answer: unknown;
}
