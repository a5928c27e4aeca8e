/** A misspelt option would be ignored without a word. */
export function checkNames(options: object, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`the options must be an object, with ${names.join(', ')}`);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new RangeError(`\`${unknown}\` is unknown: use ${names.join(', ')}`);
}
