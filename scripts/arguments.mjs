// Parses the command line of a script. `--help` prints the comment at the top of the script. A wrong option ends the
// script with a short message and the exit code 2.
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

/** Takes the configuration of Node's `parseArgs`, and returns its result. */
export function parseArguments(config) {
  const options = { ...config.options, help: { type: 'boolean', short: 'h' } };
  let parsed;
  try {
    parsed = parseArgs({ ...config, options });
  } catch (error) {
    if (!error.code?.startsWith('ERR_PARSE_ARGS')) throw error;
    process.stderr.write(`${error.message}\nUse --help to see the options.\n`);
    process.exit(2);
  }
  if (parsed.values.help) {
    const names = Object.keys(config.options).map((name) => `--${name}`);
    process.stdout.write(`${headerOf(process.argv[1])}\nOptions: ${names.join(' ')}\n`);
    process.exit(0);
  }
  return parsed;
}

const headerOf = (script) =>
  /^(\/\/.*\n)*/.exec(readFileSync(script, 'utf8'))[0].replaceAll(/^\/\/ ?/gm, '');
