/** Tells from the refusal of a write that the page and the server run different releases of the app. */
import type { StandardSchema } from '@odradek/client';
import { UNKNOWN_FIELD, stepsOf } from '../../records/field-paths.ts';

/** Whether the server has refused a field as unknown that the page's own schema has. A misspelt field is not one. */
export async function isFormerField(
  schema: StandardSchema | undefined,
  reason: string,
): Promise<boolean> {
  if (schema === undefined || !reason.startsWith(UNKNOWN_FIELD)) return false;
  try {
    const steps = stepsOf(JSON.parse(reason.slice(UNKNOWN_FIELD.length)) as string);
    // A schema that has the field objects to this value in it.
    const probe = steps.reduceRight<unknown>(
      (inner, step) => (/^\d+$/.test(step) ? [inner] : { [step]: inner }),
      [[{}]],
    );
    const { issues = [] } = await schema['~standard'].validate(probe);
    return issues.some(({ path }) => {
      const step = path?.[steps.length - 1];
      return (typeof step === 'object' ? step.key : step) === steps.at(-1);
    });
  } catch {
    return false;
  }
}
