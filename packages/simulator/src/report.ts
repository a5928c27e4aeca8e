/**
 * Formats the report of a simulation run that has violated an invariant (a "rule"). The report shows the rule, the
 * timeline of faults, and the last trace lines of each part of the simulation, such as a broker.
 */
import type { SimulationResult } from './simulation-options.ts';
import type { TraceLine } from './trace.ts';

const TIMELINE_LINES = 60;
const LAST_LINES = 12;

export const formatLine = ({ atMs, source, text }: TraceLine): string =>
  `${(atMs / 1000).toFixed(6).padStart(12)}  ${source.padEnd(16)} ${text}`;

export function formatFailure({ seed, hash, violation, trace }: SimulationResult): string {
  if (violation === undefined) return `seed ${seed} breaks no rule (trace ${hash})`;
  const lines = [
    `seed ${seed} breaks ${violation.rule} at ${(violation.atMs / 1000).toFixed(3)} s (trace ${hash})`,
    `  ${violation.text}`,
    '',
    'timeline:',
    ...trace.milestones.slice(-TIMELINE_LINES).map(formatLine),
  ];
  for (const source of trace.sources) {
    const last = trace.lastLines(source, LAST_LINES);
    // Skip sources whose last lines are all in the timeline.
    if (last.every((line) => trace.milestones.includes(line))) continue;
    lines.push('', `last lines of ${source}:`, ...last.map(formatLine));
  }
  return lines.join('\n');
}
