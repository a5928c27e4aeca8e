// Prints the table of docs/reference/metrics.md. Labels exist only in samples, so the table comes from what a running
// broker has served. test/readme/metrics.test.ts records that in figures/metrics.jsonl, and fails if it is outdated.
import { code, table } from './markdown.mjs';

/**
 * @param {{ name: string, type: string, labels: string[], help: string }[]} families
 * @returns {string}
 */
export const metricsTable = (families) =>
  table(
    ['metric', 'type', 'labels', 'meaning'],
    families.map(({ name, type, labels, help }) => [
      code(name),
      type,
      labels.map(code).join(', '),
      help,
    ]),
  );
