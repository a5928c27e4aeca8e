/**
 * A switch that simulates a network outage in the demo, a shared board of cards. A user turns it on in one browser tab.
 *
 * - If the board is stored on a server, all tabs of the browser lose their connection to that server.
 * - If the board is stored only in the browser, the user's current tab loses its connection to the other tabs.
 */
export interface OfflineSwitchOptions {
  /**
   * The address of the server, if the board is on a server. All tabs with the same address go offline and online
   * together.
   */
  readonly sharedAs: string | undefined;
  readonly changed: (isOffline: boolean) => void;
}

export class OfflineSwitch {
  readonly #options: OfflineSwitchOptions;
  readonly #channel: BroadcastChannel | undefined;
  #isOffline = false;

  constructor(options: OfflineSwitchOptions) {
    this.#options = options;
    if (options.sharedAs === undefined) return;
    this.#channel = new BroadcastChannel(`odradek-demo/offline/${options.sharedAs}`);
    this.#channel.addEventListener('message', ({ data }: MessageEvent<boolean | 'ask'>) => {
      if (data !== 'ask') this.#apply(data);
      else if (this.#isOffline) this.#channel!.postMessage(true);
    });
    this.#channel.postMessage('ask');
  }

  get isOffline(): boolean {
    return this.#isOffline;
  }

  set(isOffline: boolean): void {
    this.#channel?.postMessage(isOffline);
    this.#apply(isOffline);
  }

  #apply(isOffline: boolean): void {
    if (isOffline === this.#isOffline) return;
    this.#isOffline = isOffline;
    this.#options.changed(isOffline);
  }
}
