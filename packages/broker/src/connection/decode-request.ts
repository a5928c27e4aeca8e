/**
 * Decodes a request and finds its handler. Throws MalformedFrame if the request cannot be decoded, or if the broker
 * does not support its API or version. ApiVersions requests are accepted in any version (see `versionOf`).
 */
import { ApiKey, MalformedFrame, decode, decodeRequestHeader } from '@odradek/protocol';
import { UNSUPPORTED_API_VERSIONS, type Handler } from '../handlers/handler.ts';
import { assertFewRepetitions } from '../handlers/repeated-subjects.ts';
import { REQUEST_SLOTS_MAX } from '../limits.ts';
import type { ApiTable } from '../service-interfaces.ts';

export interface DecodedRequest {
  readonly handler: Handler;
  /** The version for the handler. It may be UNSUPPORTED_API_VERSIONS. */
  readonly apiVersion: number;
  /** The version to encode the response in. */
  readonly responseVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
  readonly body: unknown;
}

/** Decodes only the API key. So a client that has not authenticated cannot make the broker decode whole requests. */
export const apiKeyOf = (frame: Uint8Array): number =>
  frame.length < 2 ? -1 : (frame[0]! << 8) | frame[1]!;

export const isProduceRequest = (frame: Uint8Array): boolean =>
  frame[0] === 0 && frame[1] === ApiKey.Produce;

export const decodeRequest = (
  frame: Uint8Array,
  apis: Pick<ApiTable, 'handlerOf' | 'isServed'>,
): DecodedRequest => {
  const header = decodeRequestHeader(frame, REQUEST_SLOTS_MAX);
  const handler = apis.isServed(header.apiKey) ? apis.handlerOf(header.apiKey) : undefined;
  if (handler === undefined)
    throw new MalformedFrame(`API key ${header.apiKey} is unknown or not supported`);
  const apiVersion = versionOf(handler, header.apiVersion);
  const isTooNew = apiVersion === UNSUPPORTED_API_VERSIONS;
  const body = isTooNew ? {} : decode(handler.request, apiVersion, header.body);
  assertFewRepetitions(handler, body);
  return {
    handler,
    apiVersion,
    responseVersion: isTooNew ? 0 : apiVersion,
    correlationId: header.correlationId,
    clientId: header.clientId,
    body,
  };
};

/** A client that requests ApiVersions in a version that is too new must receive a response it can read (KIP-511). */
const versionOf = (handler: Handler, requested: number): number => {
  const [versionMin, versionMax] = handler.versions;
  if (requested >= versionMin && requested <= versionMax) return requested;
  if (handler.key === ApiKey.ApiVersions) return UNSUPPORTED_API_VERSIONS;
  throw new MalformedFrame(`version ${requested} of ${handler.name} is not supported`);
};
