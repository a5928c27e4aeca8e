/** Tells the operator when an index gives other results than the app may expect. */
import type { LogFields, Logger } from '@odradek/ports';

const UNMIGRATED =
  'a row cannot be migrated, so queries and counts by an index leave it out: correct the migration, or write the row again';

/** It outlives the loads of its store, and logs each warning once for a table or an index. */
export class IndexWarnings {
  readonly #logger: Logger;
  readonly #store: string;
  readonly #logged = new Set<string>();

  constructor(logger: Logger, store: string) {
    this.#logger = logger;
    this.#store = store;
  }

  onUnmigratedRow(topic: string, key: string, offset: number): void {
    this.#warnOnce(UNMIGRATED, topic, { topic, key, offset });
  }

  #warnOnce(message: string, subject: string, fields: LogFields): void {
    if (this.#logged.has(message + subject)) return;
    this.#logged.add(message + subject);
    this.#logger.warn(message, { store: this.#store, ...fields });
  }
}
