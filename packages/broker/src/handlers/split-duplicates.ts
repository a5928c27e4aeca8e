/**
 * Finds the topics or other items that a request names more than once. Like Kafka, the broker refuses these items and
 * processes the rest.
 */
export const splitDuplicates = <T>(
  items: readonly T[],
  nameOf: (item: T) => string,
): { readonly unique: T[]; readonly duplicates: T[] } => {
  const byName = new Map<string, T[]>();
  for (const item of items) {
    const name = nameOf(item);
    const same = byName.get(name);
    if (same === undefined) byName.set(name, [item]);
    else same.push(item);
  }
  const unique: T[] = [];
  const duplicates: T[] = [];
  // `duplicates` gets only one item for each repeated name, so that the response has one error per name.
  for (const [first, ...more] of byName.values())
    (more.length === 0 ? unique : duplicates).push(first!);
  return { unique, duplicates };
};
