type Members = Record<PropertyKey, (...values: unknown[]) => unknown>;

/**
 * Stands for an object whose code is still being loaded, and is that object afterwards. Until then a call waits for its
 * turn, and its result can be awaited or iterated over.
 *
 * @param known - the members that must answer at once, as they are in a new object
 */
export function standIn<T extends object>(loading: Promise<T>, known: Partial<T> = {}): T {
  const real = loading as Promise<Members>;
  let loaded: Members | undefined;
  // Each call rejects with the error.
  void real.then((it) => (loaded = it)).catch(() => {});
  const iterate = (iterable: Promise<unknown>) => (): object =>
    standIn(iterable.then((it) => (it as Members)[Symbol.asyncIterator]!() as object));
  return new Proxy(known as Members, {
    get(_, name) {
      const member = (loaded ?? (known as Members))[name];
      if (loaded) return typeof member === 'function' ? member.bind(loaded) : member;
      if (name in known || name === 'then') return member;
      if (name === Symbol.asyncIterator) return iterate(real);
      return (...values: unknown[]) => {
        const result = real.then((it) => it[name]!(...values));
        return Object.assign(result, { [Symbol.asyncIterator]: iterate(result) });
      };
    },
  }) as T;
}
