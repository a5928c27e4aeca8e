/** The modules of a worker whose code arrives in pieces. */

/** Evaluates a module, and returns its exports. `require` and `load` replace `import` and `import()`. */
export type ModuleBody = (require: PieceModules['require'], load: PieceModules['load']) => unknown;

export class PieceModules {
  readonly #run: (piece: number) => Promise<void>;
  readonly #bodies = new Map<number, ModuleBody>();
  readonly #exports = new Map<number, unknown>();
  readonly #arriving = new Map<number, Promise<void>>();

  /** @param run - gets the piece with this module and runs its text, which calls `define` */
  constructor(run: (piece: number) => Promise<void>) {
    this.#run = run;
  }

  readonly define = (module: number, body: ModuleBody): void => void this.#bodies.set(module, body);

  /** Returns the exports of a module that has arrived. Each module is evaluated once. */
  readonly require = (module: number): unknown => {
    if (!this.#exports.has(module))
      this.#exports.set(module, this.#bodies.get(module)!(this.require, this.load));
    return this.#exports.get(module);
  };

  /**
   * Resolves with the exports of a module. `needed` has all modules that it imports, also indirectly, so that they
   * arrive in one round trip. After a failure, the next call asks again for what is missing.
   */
  readonly load = async (module: number, ...needed: readonly number[]): Promise<unknown> => {
    const missing = [module, ...needed].filter((each) => !this.#bodies.has(each));
    await Promise.all(missing.map((each) => this.#arrival(each)));
    return this.require(module);
  };

  #arrival(module: number): Promise<void> {
    const arriving =
      this.#arriving.get(module) ?? this.#run(module).finally(() => this.#arriving.delete(module));
    this.#arriving.set(module, arriving);
    return arriving;
  }
}
