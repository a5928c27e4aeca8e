/**
 * Dispatches a client's request to the handler for its API, or forwards it if another broker (such as the controller)
 * is responsible for it.
 */
import type { Handler, RequestContext } from '../handlers/handler.ts';
import type { BrokerServices } from '../services.ts';

/** Answers a request, or the part of it that the client may use. */
export type ServeRequest = (handler: Handler, request: unknown, context: RequestContext) => unknown;

export const serveBy =
  (broker: BrokerServices): ServeRequest =>
  (handler, asked, context) =>
    broker.features.guard(
      handler,
      asked,
      (request) =>
        broker.forwarding?.forward(handler, context.apiVersion, request) ??
        broker.relay?.answer(handler, context.apiVersion, request, (own) =>
          handler.handle(broker, own as never, context),
        ) ??
        handler.handle(broker, request as never, context),
    );
