/**
 * Announces changes of ACLs and users. Code that has checked a right keeps the `version`, and checks again only if the
 * version differs. So a change costs nothing for requests that wait, and a delivery costs one comparison.
 */
export class RightsChanges {
  #version = 0;
  #announcedVersion = 0;
  readonly #listeners = new Set<() => void>();

  get version(): number {
    return this.#version;
  }

  /** For connections that must end when their right does. The returned function removes the listener. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  note(): void {
    this.#version += 1;
  }

  /** Call this after a whole batch of changes, which may replace one ACL by another. */
  announce(): void {
    if (this.#announcedVersion === this.#version) return;
    this.#announcedVersion = this.#version;
    for (const listener of [...this.#listeners]) listener();
  }
}
