/** Parses JSON so that no digit and no field gets lost on the way. */
import { ExactNumber, parseExactly } from '@odradek/client/filter';
import { BadLine } from './bad-line.ts';
import { keepsDigits } from './numbers.ts';
import type { Remarks } from './remarks.ts';

export const REPEATED_FIELD = 'an object has two fields with the same name';

/** `fields` is the number of fields in the text. Throws `SyntaxError`, or `BadLine` if one of them would replace another. */
export function parseWhole(text: string, fields: number): unknown {
  const json = parseExactly(text);
  if (fieldCountOf(json) < fields) throw new BadLine(REPEATED_FIELD);
  return json;
}

function fieldCountOf(json: unknown): number {
  if (typeof json !== 'object' || json === null || json instanceof ExactNumber) return 0;
  const parts: unknown[] = Object.values(json);
  let count = Array.isArray(json) ? 0 : parts.length;
  for (const part of parts) count += fieldCountOf(part);
  return count;
}

/** A schema gets JavaScript's numbers. Throws `BadLine` for an integer that these would round. */
export function asReadersGetIt(json: unknown, remarks: Remarks, field: string = ''): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (json instanceof ExactNumber) return numberOf(json.digits, remarks, field);
  if (Array.isArray(json)) return json.map((item) => asReadersGetIt(item, remarks, field));
  // Spreading keeps a field named `__proto__` an ordinary one.
  const copy: Record<string, unknown> = { ...json };
  for (const name of Object.keys(copy))
    if (typeof copy[name] === 'object') copy[name] = asReadersGetIt(copy[name], remarks, name);
  return copy;
}

function numberOf(digits: string, remarks: Remarks, field: string): number {
  const number = Number(digits);
  if (!Number.isFinite(number) || !(Number.isSafeInteger(number) || /[.e]/i.test(digits)))
    throw new BadLine(`${field && `${field}: `}${digits} has more digits than a number can keep`);
  if (!keepsDigits(digits, number))
    remarks.add('rounded', field, `${digits} is rounded to ${number}`);
  // JSON.stringify writes -0 as 0.
  return number + 0;
}
