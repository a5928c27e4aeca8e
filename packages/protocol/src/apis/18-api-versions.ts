/**
 * Defines the request and response of ApiVersions (API key 18) in versions 0 to 4. Versions from 3 on are flexible.
 *
 * Changes by version:
 *
 * - 3: the request contains the name and version of the client software (KIP-511), and the response lists features
 * - 4: the response can contain features whose minimum version is 0 (KAFKA-17011)
 *
 * The header of the response always has version 0, even if the response is flexible. If the version of a request is too
 * new, the response has version 0 and the error UNSUPPORTED_VERSION.
 */
import { array, boolean, errorCode, int16, int64, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Far above the tags that Apache Kafka assigns. */
const EXTENSION_TAG = 10_000;

/** Returns the APIs and versions that a broker supports. It is the first request of a client. */
export const apiVersionsRequest = /*@__PURE__*/ message(
  { key: 18, name: 'ApiVersionsRequest', versions: [0, 4], flexible: 3 },
  () => ({
    clientSoftwareName: string({ since: 3 }),
    clientSoftwareVersion: string({ since: 3 }),
    /** An extension of Odradek: asks for `wallTimeMs`. Other brokers ignore the field. */
    wantsTime: boolean({ since: 3, default: false, tag: EXTENSION_TAG }),
  }),
);
export type ApiVersionsRequest = Body<typeof apiVersionsRequest>;

/**
 * UNSUPPORTED_VERSION: use a version of the range in the response, which contains the supported versions of this API.
 * INVALID_REQUEST: the client name may contain only letters, digits, dots and dashes.
 */
export const apiVersionsResponse = /*@__PURE__*/ message(
  { key: 18, name: 'ApiVersionsResponse', versions: [0, 4], flexible: 3 },
  () => ({
    errorCode: errorCode(),
    apiKeys: array({
      apiKey: int16(),
      minVersion: int16(),
      maxVersion: int16(),
    }),
    throttleTimeMs: throttleTimeMs({ since: 1 }),
    supportedFeatures: array(
      {
        name: string(),
        minVersion: int16(),
        maxVersion: int16(),
      },
      { since: 3, tag: 0 },
    ),
    finalizedFeaturesEpoch: int64({ since: 3, default: -1, tag: 1 }),
    finalizedFeatures: array(
      {
        name: string(),
        maxVersionLevel: int16(),
        minVersionLevel: int16(),
      },
      { since: 3, tag: 2 },
    ),
    zkMigrationReady: boolean({ since: 3, default: false, tag: 3 }),
    /** An extension of Odradek: the time of the broker's clock if the request has `wantsTime`, otherwise -1. */
    wallTimeMs: int64({ since: 3, default: -1, tag: EXTENSION_TAG }),
  }),
);
export type ApiVersionsResponse = Body<typeof apiVersionsResponse>;
