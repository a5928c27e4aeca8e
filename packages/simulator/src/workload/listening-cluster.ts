/**
 * The client sends its requests to brokers through the class `Cluster`. This subclass also reports requests and their
 * responses to a callback, so that the simulator can check them.
 */
import { Cluster, type ClientHost, type ClusterOptions } from '@odradek/client';

/** Returns a function that gets the response, or undefined if the request has failed. */
export type RequestListener = (
  nodeId: number,
  /** The name of the request's message. */
  name: string,
  request: unknown,
) => ((response: unknown) => void) | undefined;

export class ListeningCluster extends Cluster {
  readonly #onRequest: RequestListener;

  constructor(host: ClientHost, options: ClusterOptions, onRequest: RequestListener) {
    super(host, options);
    this.#onRequest = onRequest;
  }

  override async ask<In, Out>(
    nodeId: number,
    api: Parameters<typeof Cluster.prototype.ask<In, Out>>[1],
    body: NoInfer<In>,
    options?: Parameters<Cluster['ask']>[3],
  ): Promise<Out> {
    const answered = this.#onRequest(nodeId, api.request.info.name, body);
    try {
      const response = await super.ask(nodeId, api, body, options);
      answered?.(response);
      return response;
    } catch (error) {
      answered?.(undefined);
      throw error;
    }
  }
}
