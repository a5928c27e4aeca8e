/**
 * Passes a request from a client to the handler for the request's API. If another broker, such as the controller, is
 * responsible for the request, the request is forwarded to that broker.
 */
import type { Handler, RequestContext } from '../handlers/handler.ts';
import type { BrokerServices } from '../services.ts';

/** Answers a request, or the part of it that the client may use. */
export type ServeRequest = (handler: Handler, request: unknown, context: RequestContext) => unknown;

export const serveBy =
  (broker: BrokerServices): ServeRequest =>
  (handler, request, context) =>
    broker.forwarding?.forward(handler, context.apiVersion, request) ??
    broker.relay?.answer(handler, context.apiVersion, request, (own) =>
      handler.handle(broker, own as never, context),
    ) ??
    handler.handle(broker, request as never, context);
