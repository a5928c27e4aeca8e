// The worker of related-queries.test.ts, with the routes of tenant.js.
import { defineObject } from 'odradek/edge';
import { app } from './tracker-app.ts';
import { watch } from './watched.js';

export { default } from './tenant.js';

export class Tenant extends defineObject(() => ({ app, sleepAfterMs: 300 })) {
  #counts;

  constructor(ctx, env) {
    const counts = watch(ctx);
    super(ctx, env);
    this.#counts = counts;
  }

  fetch(request) {
    if (request.headers.has('upgrade')) this.#counts.sockets++;
    return super.fetch(request);
  }

  /** Does not wake the object. */
  look() {
    return { instance: this.#counts.instances };
  }

  async put(name, key, value) {
    await this.odradek.room('team').publish(name, { key, value });
  }
}
