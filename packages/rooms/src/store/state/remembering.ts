const RESULTS_MAX = 10_000;

/** Calls `compute` once for each argument, as long as there are not too many. */
export function remembering<Key, Result extends {}>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  let results: Map<Key, Result> | undefined;
  return (key) => {
    let result = results?.get(key);
    if (result !== undefined) return result;
    if (results === undefined || results.size >= RESULTS_MAX) results = new Map();
    results.set(key, (result = compute(key)));
    return result;
  };
}
