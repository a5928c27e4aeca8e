/** Runs `work` for all items, `atOnce` at a time. After a failure it starts no more, and rejects when all have ended. */
export async function inParallel<T>(
  items: Iterable<T>,
  atOnce: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const ahead = Array.from(items).reverse();
  const failures: unknown[] = [];
  const worker = async (): Promise<void> => {
    while (ahead.length > 0 && failures.length === 0)
      await work(ahead.pop()!).catch((error: unknown) => void failures.push(error));
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, ahead.length) }, worker));
  if (failures.length > 0) throw failures[0];
}
