/**
 * Odradek's durable replacement for BroadcastChannel (channel.ts) stores its messages as JSON. Unlike the browser's own
 * BroadcastChannel, it therefore cannot carry values such as maps, dates, buffers, or arrays that contain `undefined`.
 * `assertPlain` throws if a message contains such a value, so that the conversion to JSON does not silently change the
 * message.
 */
export function assertPlain(value: unknown, place = 'the message', above: readonly object[] = []) {
  const refuse = (what: string): never => {
    throw new DOMException(
      `${place} is ${what}: a durable channel only accepts values that JSON can represent`,
      'DataCloneError',
    );
  };
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : refuse(`${value}`);
  if (typeof value !== 'object')
    return refuse(typeof value === 'undefined' ? 'undefined' : `a ${typeof value}`);
  if (above.includes(value)) return refuse('part of itself');
  const within = [...above, value];
  if (Array.isArray(value)) {
    for (const [index, each] of value.entries()) assertPlain(each, `${place}[${index}]`, within);
    return;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null)
    return refuse(`a ${Object.prototype.toString.call(value).slice(8, -1)}`);
  for (const [key, each] of Object.entries(value))
    // JSON omits properties that are undefined.
    if (each !== undefined) assertPlain(each, `${place}.${key}`, within);
}
