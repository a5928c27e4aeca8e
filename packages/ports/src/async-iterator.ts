/**
 * The name of the method that `for await` calls. Hermes, the engine of React Native, has no `Symbol.asyncIterator`.
 * There Babel translates the loop, and the translation looks for '@@asyncIterator'. Code that an app can load must
 * therefore use this constant. Async generators need nothing, because Babel translates them too.
 */
export const asyncIterator: typeof Symbol.asyncIterator = Symbol.asyncIterator ?? '@@asyncIterator';
