/**
 * KafkaJS takes values of other types than it declares, such as a timeout from an environment variable. The client
 * below this API refuses those, so they are converted first.
 */

/** Converts `value` to the type of `usual`, which it replaces if it is undefined or null. */
export function likeDefault<T extends string | number | boolean>(value: unknown, usual: T): T {
  if (value === undefined || value === null) return usual;
  if (typeof usual === 'number') return Number(value) as T;
  return (typeof usual === 'string' ? String(value) : Boolean(value)) as T;
}
