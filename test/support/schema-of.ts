/** Makes a Standard Schema from a function. A value for which the function throws is invalid. */
import type { StandardSchema } from '@odradek/client';

export const schemaOf = <Value>(
  convert: (value: Value) => Promise<Value> | Value,
): StandardSchema<Value> => ({
  '~standard': {
    version: 1,
    vendor: 'test',
    async validate(value) {
      try {
        return { value: await convert(value as Value) };
      } catch (error) {
        return { issues: [{ message: String(error) }] };
      }
    },
  },
});
