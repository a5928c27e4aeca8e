/**
 * Lets a test cut the network between the brokers of a cluster. Each broker reaches each of the others through a
 * separate proxy, so every pair of brokers has two proxies, one per direction.
 */
import type { Endpoint } from '@odradek/ports';
import { CuttingProxy } from './cutting-proxy.ts';

export class BrokerLinks implements AsyncDisposable {
  readonly #proxies = new Map<string, CuttingProxy>();

  /**
   * Returns the value of `controller.quorum.voters` for one broker. To reach the other brokers, this broker gets the
   * addresses of proxies that only it uses.
   */
  async votersFor(
    nodeId: number,
    voters: readonly (Endpoint & { readonly nodeId: number })[],
  ): Promise<string> {
    const parts: string[] = [];
    for (const voter of voters) {
      let { port } = voter;
      if (voter.nodeId !== nodeId) {
        const proxy = await CuttingProxy.to(voter);
        this.#proxies.set(`${nodeId}>${voter.nodeId}`, proxy);
        port = proxy.port;
      }
      parts.push(`${voter.nodeId}@${voter.host}:${port}`);
    }
    return parts.join(',');
  }

  /** Cuts both directions between this broker and every other one. */
  cutOff(nodeId: number): void {
    for (const proxy of this.#proxiesOf(nodeId)) proxy.cut();
  }

  healAll(): void {
    for (const proxy of this.#proxies.values()) proxy.heal();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy[Symbol.asyncDispose]()));
  }

  #proxiesOf(nodeId: number): readonly CuttingProxy[] {
    return [...this.#proxies]
      .filter(([name]) => name.split('>').includes(String(nodeId)))
      .map(([, proxy]) => proxy);
  }
}
