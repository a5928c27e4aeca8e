/** Runs kcat, the command-line client of librdkafka. */
import { run, type Finished } from './run.ts';
import { needsUnix } from './systems.ts';

export const runKcat = (
  args: readonly string[],
  options?: Parameters<typeof run>[2],
): Promise<Finished> => {
  needsUnix('kcat');
  return run('kcat', args, options);
};
