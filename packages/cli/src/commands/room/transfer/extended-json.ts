/** Reads MongoDB's Extended JSON, in which mongoexport wraps ids, dates and some numbers, as in `{"$oid": "…"}`. */
import { ExactNumber } from '@odradek/client/filter';
import { BadLine, quoted } from './bad-line.ts';
import { keepsDigits } from './numbers.ts';

const NUMBER = /^-?\d+(\.\d+)?(e[-+]?\d+)?$/i;

/** Returns the same object if it has no wrapper. Types that JSON has no form for, such as `$binary`, stay wrapped. */
export function unwrapped(json: unknown): unknown {
  if (typeof json !== 'object' || json === null || json instanceof ExactNumber) return json;
  const given = Object.entries(json);
  const entries = given.map(([name, part]): [string, unknown] => [name, unwrapped(part)]);
  const plain = entries.length === 1 ? contentOf(...entries[0]!) : undefined;
  if (plain !== undefined) return plain;
  if (entries.every(([, part], at) => part === given[at]![1])) return json;
  return Array.isArray(json) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
}

function contentOf(wrapper: string, inner: unknown): unknown {
  if (wrapper === '$date' && typeof inner === 'number') {
    const date = new Date(inner);
    if (Number.isNaN(date.getTime())) throw new BadLine(`$date: ${inner} is not in the calendar`);
    return date.toISOString();
  }
  if (typeof inner !== 'string') return undefined;
  if (wrapper === '$oid' || wrapper === '$uuid' || wrapper === '$date') return inner;
  if (!/^\$number(Int|Long|Double|Decimal)$/.test(wrapper)) return undefined;
  if (!NUMBER.test(inner)) throw new BadLine(`${wrapper}: JSON has no number ${quoted(inner)}`);
  const number = Number(inner);
  const fits = Math.abs(number) <= Number.MAX_SAFE_INTEGER && keepsDigits(inner, number);
  // As text it keeps its digits, and a schema that wants a number refuses it.
  return fits || wrapper === '$numberDouble' ? number : inner;
}
