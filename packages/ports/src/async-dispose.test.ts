/** Tests that async-dispose.ts defines `Symbol.asyncDispose` in browsers that lack this symbol. */
import { afterEach, expect, it, vi } from 'vitest';
import { asyncDispose } from './async-dispose.ts';

/** Returns the global object `Symbol` as it is in a browser that does not know `await using`. */
function symbolOfOldBrowser(): SymbolConstructor {
  const present = Symbol;
  const create = (description?: string): symbol => present(description);
  Object.setPrototypeOf(create, present);
  return Object.defineProperty(create, 'asyncDispose', {
    value: undefined,
    writable: true,
  }) as unknown as SymbolConstructor;
}

afterEach(() => void vi.unstubAllGlobals());

it('browsers without Symbol.asyncDispose get the symbol that translated code looks for', async () => {
  expect(asyncDispose).toBe(Symbol.asyncDispose);
  const old = symbolOfOldBrowser();
  vi.stubGlobal('Symbol', old);
  // The query makes the module run once more.
  const again = './async-dispose.ts?old-browser';
  const loaded: { asyncDispose: symbol } = await import(again);
  expect(old.asyncDispose).toBe(Symbol.for('Symbol.asyncDispose'));
  expect(loaded.asyncDispose).toBe(old.asyncDispose);
});
