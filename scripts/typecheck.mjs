// `npm run typecheck` checks the types of all packages, the demo and all tests. Each TypeScript project can use only
// the globals of the environment in which it runs, for example Node or a web page.
import { checkTypes } from './check/types.mjs';

const { ok, output } = await checkTypes(undefined, { pretty: process.stdout.isTTY === true });
process.stdout.write(output);
process.exitCode = ok ? 0 : 1;
