/**
 * Finds out which tab runs the brokers. A bus knows only whether its own tab does, so that tab tells the others. It does
 * not use a topic for this, because the answer matters most while the brokers fail.
 */
export interface Host {
  /** The id of the page. */
  readonly id: string;
  readonly name: string;
}

export class HostTab {
  readonly #channel: BroadcastChannel;
  readonly #changed: (host: Host, before: Host | undefined) => void;
  #host: Host | undefined;
  #own: Host | undefined;

  /** @param busName - the name of the bus that the tabs share */
  constructor(busName: string, changed: (host: Host, before: Host | undefined) => void) {
    this.#changed = changed;
    this.#channel = new BroadcastChannel(`odradek-demo/host/${busName}`);
    this.#channel.addEventListener('message', ({ data }: MessageEvent<Host | 'ask'>) => {
      if (data !== 'ask') this.#apply(data);
      else if (this.#own !== undefined) this.#channel.postMessage(this.#own);
    });
    this.#channel.postMessage('ask');
  }

  /** The tab that runs the brokers, or that ran them last. Undefined until one has said so. */
  get host(): Host | undefined {
    return this.#host;
  }

  /** @param own - this page if it runs the brokers */
  setOwn(own: Host | undefined): void {
    if (own?.id === this.#own?.id && own?.name === this.#own?.name) return;
    this.#own = own;
    if (own === undefined) return;
    this.#channel.postMessage(own);
    this.#apply(own);
  }

  #apply(host: Host): void {
    const before = this.#host;
    this.#host = host;
    this.#changed(host, before);
  }
}
