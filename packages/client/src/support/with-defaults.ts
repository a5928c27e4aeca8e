/** Fills in default values for options that are missing, undefined or null. */
export const withDefaults = <Defaults extends object, Options extends object>(
  defaults: Defaults,
  options: Options,
): Defaults & Options =>
  ({
    ...defaults,
    ...Object.fromEntries(Object.entries(options).filter(([, value]) => value != null)),
  }) as Defaults & Options;
