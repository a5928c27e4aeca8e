import type { ReactiveControllerHost } from 'lit';
import { Loaded } from '../shell/loaded.ts';
import type { LoadedOptions } from '../shell/loaded.ts';

/** Data that is dropped and loaded again when its inputs change. The inputs are compared as JSON. */
export class Dependent<T> extends Loaded<T> {
  readonly #inputs: () => unknown;
  #loadedFor: string | undefined;

  constructor(
    host: ReactiveControllerHost,
    inputs: () => unknown,
    request: () => Promise<T>,
    options?: LoadedOptions,
  ) {
    super(host, request, options);
    this.#inputs = inputs;
  }

  override hostConnected(): void {
    this.#loadedFor = JSON.stringify(this.#inputs());
    super.hostConnected();
  }

  hostUpdate(): void {
    const inputs = JSON.stringify(this.#inputs());
    if (inputs === this.#loadedFor) return;
    this.#loadedFor = inputs;
    this.restart();
  }
}
