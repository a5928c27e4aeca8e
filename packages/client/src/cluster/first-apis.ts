/** The requests that a `Cluster` sends by itself. They are apart from api.ts, so that it can be loaded alone. */
import type { Message } from '@odradek/protocol';
import {
  ODRADEK_VERSION,
  apiVersionsRequest,
  apiVersionsResponse,
  metadataRequest,
  metadataResponse,
} from '@odradek/protocol/requests';

export interface Api<In, Out> {
  readonly request: Message<unknown, In>;
  readonly response: Message<Out>;
  /** The highest version for which the client sets all fields. */
  readonly maxVersion: number;
}

export const api = <In, Out>(
  request: Message<unknown, In>,
  response: Message<Out>,
  maxVersion = request.info.versions[1],
): Api<In, Out> => ({ request, response, maxVersion });

/** How the client names itself in ApiVersions. */
export const CLIENT_SOFTWARE = {
  clientSoftwareName: 'odradek',
  clientSoftwareVersion: ODRADEK_VERSION,
};

export const apiVersionsApi = /*@__PURE__*/ api(apiVersionsRequest, apiVersionsResponse, 3);
export const metadataApi = /*@__PURE__*/ api(metadataRequest, metadataResponse, 12);
