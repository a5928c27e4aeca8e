/**
 * Formats example command lines for a help text. If `command` is given, such as "topic create", only the examples for
 * that command are included.
 */
export function examplesHelp(examples: readonly string[], command = ''): string {
  const start = `odradek ${command}`;
  const chosen = examples.filter(
    (line) => line === start || line.startsWith(`${start.trimEnd()} `),
  );
  if (chosen.length === 0) return '';
  return `\n${chosen.length === 1 ? 'Example' : 'Examples'}:\n${chosen.map((line) => `  ${line}`).join('\n')}`;
}
