const warned = /*@__PURE__*/ new Set<string>();

/** A room and a bus are both stores, so a hook would show a wrong status for the other one. To throw would unmount the app. */
export function warnIfConfused(
  hook: string,
  wanted: 'room' | 'bus',
  store: object | undefined,
): void {
  if (!store || warned.has(hook)) return;
  const given = 'timeline' in store ? 'room' : 'room' in store ? 'bus' : wanted;
  if (given === wanted) return;
  warned.add(hook);
  // oxlint-disable-next-line no-console -- A hook has no `onError`.
  console.error(new TypeError(`${hook} takes a ${wanted}, not a ${given}`));
}
