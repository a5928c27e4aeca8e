/**
 * Labels the log lines of several brokers with their node ids. On a terminal, a JSON line is shown as text after the
 * node id. If the output is not a terminal, a JSON line remains JSON and gets the node id in the additional field
 * `broker`. A line that is not JSON, such as a fatal error of Node.js, always gets the node id as a prefix.
 */
import { styleFor } from './style.ts';
import type { World } from './world.ts';

export async function labelFor(world: World, nodeId: number): Promise<(line: string) => string> {
  const { bold } = styleFor(world, world.stderr);
  const number = `${bold(String(nodeId))} | `;
  if (!world.stderr.isTerminal) {
    return (line) =>
      line.startsWith('{"') ? `{"broker":${nodeId},${line.slice(1)}\n` : `${number}${line}\n`;
  }
  // The import takes place while the brokers start, so it does not delay them.
  const { formatForPeople } = await import('@odradek/node');
  const colors = bold('x') !== 'x';
  return (line) => {
    const text = line.startsWith('{"') ? formatForPeople(line, colors) : `${line}\n`;
    return text.replace(/^(?=[\s\S])/gm, number);
  };
}
