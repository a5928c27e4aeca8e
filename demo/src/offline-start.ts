/** As in service-worker.js. */
const CACHE_PREFIX = 'odradek-demo-';

/**
 * Lets the demo's page open without a network. A service worker stores the page's files in the browser. When there is a
 * new version of the files, the page offers an update. If the user accepts the update, all tabs reload with the new
 * version.
 */
export class OfflineStart {
  readonly #listeners = new Set<() => void>();
  #waiting: ServiceWorker | null = null;

  async register(): Promise<void> {
    if (!('serviceWorker' in navigator)) return;
    const { serviceWorker } = navigator;
    serviceWorker.addEventListener('message', ({ data }) => {
      if (data === 'updated') location.reload();
    });
    const registration = await serviceWorker.register('./service-worker.js');
    const check = async (): Promise<void> => {
      // A service worker still waits after its version was accepted. Its cache is then the only one.
      const versions = (await caches.keys()).filter((name) => name.startsWith(CACHE_PREFIX));
      this.#waiting = registration.active && versions.length > 1 ? registration.waiting : null;
      for (const listener of [...this.#listeners]) listener();
    };
    const watchInstallation = (): void =>
      registration.installing?.addEventListener('statechange', () => void check());
    registration.addEventListener('updatefound', watchInstallation);
    watchInstallation();
    await check();
  }

  get hasUpdate(): boolean {
    return this.#waiting !== null;
  }

  update(): void {
    this.#waiting?.postMessage('update');
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}
