// Prints the table of allowed imports for docs/internals/architecture.md.
import { PACKAGES } from '../imports/table.mjs';

/** Packages with the same rights share a row. */
export function importTable() {
  const rows = new Map();
  for (const [name, { imports, types = [] }] of Object.entries(PACKAGES)) {
    const allowed = [...imports, ...types.map((it) => `types of ${it}`)].join(', ') || 'nothing';
    rows.set(allowed, [...(rows.get(allowed) ?? []), name]);
  }
  return [
    '| package | may import |',
    '| --- | --- |',
    ...[...rows].map(([allowed, names]) => `| ${names.join(', ')} | ${allowed} |`),
  ].join('\n');
}
