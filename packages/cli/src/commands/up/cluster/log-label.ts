/**
 * Labels each log line with the node id of the broker that wrote it, for output that mixes the logs of several brokers.
 * Brokers log in JSON. On a terminal, each line is shown as readable text with the node id as a prefix. Otherwise it
 * stays JSON, with the node id in an extra field, `broker`.
 */
import { hasColors, styleFor } from '../../../output/style.ts';
import { withOwnColors } from '../../../output/terminal.ts';
import type { World } from '../../../host/world.ts';

/** A line that is not JSON, such as a fatal error of Node.js, always gets the node id as a prefix. */
export async function labelFor(world: World, nodeId: number): Promise<(line: string) => string> {
  const { bold } = styleFor(world, world.stderr);
  const number = `${bold(String(nodeId))} | `;
  if (!world.stderr.isTerminal) {
    return (line) =>
      line.startsWith('{"') ? `{"broker":${nodeId},${line.slice(1)}\n` : `${number}${line}\n`;
  }
  // The import takes place while the brokers start, so it does not delay them.
  const { formatForPeople } = await import('@odradek/node');
  const colors = hasColors(world, world.stderr);
  return (line) => {
    const text = line.startsWith('{"') ? withOwnColors(formatForPeople(line, colors)) : `${line}\n`;
    return text.replace(/^(?=[\s\S])/gm, number);
  };
}
