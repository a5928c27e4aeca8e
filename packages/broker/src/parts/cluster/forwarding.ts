/**
 * Forwards the client requests that only the controller can answer, such as CreateTopics (KIP-590). If a request
 * changes the metadata, the forwarding broker delays the response until its own copy of the metadata contains the
 * change. The client then sees the change in its next request to that broker. While the cluster has no controller, a
 * request waits until one is elected or the request times out.
 */
import { ApiKey, ErrorCode } from '@odradek/protocol';
import type { Body, Input, Message } from '@odradek/protocol';
import { refusalOf } from '../../handlers/refusals.ts';
import type { ApiSchemas, Forwarding } from '../../service-interfaces.ts';
import type { ControllerProxy } from './controller-proxy.ts';
import { FORWARDED_KEYS } from '../../controller/forwarded-keys.ts';
import { PeerError } from '../../membership/peer-requests.ts';

/** The timeout of requests that do not contain one. A longer timeout in a request is reduced to this value. */
const TIMEOUT_MS = 30_000;
/** Requests that change nothing. */
const READS: ReadonlySet<number> = new Set([
  ApiKey.ListPartitionReassignments,
  ApiKey.DescribeQuorum,
]);
/** The error codes of a broker that is not, or not yet, the active controller. */
const NOT_IN_CHARGE: ReadonlySet<unknown> = new Set([
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
]);

export interface ForwardingOptions {
  readonly proxy: Pick<ControllerProxy, 'forward'>;
  readonly isControllerHere: () => boolean;
  /** Resolves when this broker has applied everything that was committed before the call. */
  readonly catchUp: () => Promise<unknown>;
}

export const forwarding = ({ proxy, isControllerHere, catchUp }: ForwardingOptions): Forwarding => {
  const forwardRequest = async (
    handler: ApiSchemas,
    version: number,
    body: unknown,
  ): Promise<unknown> => {
    const response = handler.response as Message;
    const api = { request: handler.request, response, version };
    const { timeoutMs = TIMEOUT_MS } = body as { readonly timeoutMs?: number };
    const limitMs = Math.min(timeoutMs, TIMEOUT_MS);
    let answer: Body<Message>;
    try {
      answer = await proxy.forward(api, body as Input<Message>, limitMs, isFromController);
    } catch (error) {
      if (!(error instanceof PeerError)) throw error;
      return refusalOf(response, body, {
        errorCode: ErrorCode.REQUEST_TIMED_OUT,
        errorMessage: `no controller has answered within ${limitMs} ms: ${error.message}`,
      });
    }
    // Unlike Kafka's brokers, this broker waits until its own metadata contains the change. The response is valid even
    // if this fails.
    if (!READS.has(handler.key)) await catchUp().catch(() => {});
    return answer;
  };
  return {
    forward: (handler, version, body) =>
      !FORWARDED_KEYS.has(handler.key) || isControllerHere()
        ? undefined
        : forwardRequest(handler, version, body),
  };
};

/** The error code is in the response itself, or in each of its items. */
const isFromController = (answer: unknown): boolean => {
  const { errorCode, ...rest } = answer as Readonly<Record<string, unknown>>;
  if (errorCode !== undefined) return !NOT_IN_CHARGE.has(errorCode);
  const items = Object.values(rest).find(Array.isArray) as { errorCode?: number }[] | undefined;
  return (
    items === undefined ||
    items.length === 0 ||
    !items.every((it) => NOT_IN_CHARGE.has(it.errorCode))
  );
};
