/**
 * The entry point of the `odradek` command. Each subcommand loads only the code that it needs, so subcommands that act
 * as clients do not load the broker's code.
 */
import { createNodeWorld } from './host/node-world.ts';
import { run } from './run.ts';
import { version } from './version.ts';

// performance.now() counts from the start of the process. So the reported start time includes loading Node and this
// file.
const startedMs = 0;

void run(process.argv.slice(2), createNodeWorld(version, startedMs)).then((exitCode) => {
  // All output has been written. Open sockets and timers must not keep the process running.
  process.exit(exitCode);
});
