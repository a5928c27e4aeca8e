/**
 * Defines `Symbol.asyncDispose` in browsers that do not have this symbol. The symbol must exist before a class uses it
 * as the name of a method.
 */
const symbols = Symbol as { asyncDispose?: typeof Symbol.asyncDispose };

/**
 * The name of the method that `await using` calls: `Symbol.asyncDispose`. Browsers that do not have this symbol get it
 * here. `Symbol.for` returns the symbol that esbuild and Babel look for when they translate `await using` for such
 * browsers. A class must use this constant and not `Symbol.asyncDispose`, because the constant is there before the class
 * is, in whatever order a bundler arranges the modules.
 */
export const asyncDispose: typeof Symbol.asyncDispose = (symbols.asyncDispose ??= Symbol.for(
  'Symbol.asyncDispose',
) as typeof Symbol.asyncDispose);
