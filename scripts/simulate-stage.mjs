// Runs the simulations of `npm test`. Some simulations run the unchanged code, and must find no bug. Others run code to
// which a known bug was added on purpose, and must find that bug. `npm run campaign` runs the same simulations for
// longer.
import { availableParallelism } from 'node:os';
import { parseArguments } from './arguments.mjs';
import { CAMPAIGNS } from './campaign/catalogue.mjs';
import { failedSeeds } from './campaign/record.mjs';
import { endTurns, runTurn } from './campaign/turn.mjs';
import { FIXED_SEED } from './fixed-seed.mjs';
import { KNOWN_BUGS } from './known-bugs.mjs';

// --seeds is the number of seeds for each simulation that must find no bug. --mutants is the number of known bugs
// to try, from the beginning of their list. --jobs is the number of simulations that run at the same time.
const { values: given } = parseArguments({
  options: {
    seeds: { type: 'string', default: '1' },
    mutants: { type: 'string', default: '1' },
    jobs: { type: 'string', default: '2' },
  },
});
/** The highest number of seeds in the search for a known bug. Most searches find their bug with far fewer seeds. */
const SEARCH_SEEDS = 100;
const SEARCH_SECONDS = 60;
const PARALLEL_JOBS = Math.min(Number(given.jobs), availableParallelism());

const startedMs = performance.now();
const seed = Number(process.env.TEST_SEED ?? FIXED_SEED);

/** Simulations that must find no bug. They use the run's seed, and all seeds that have failed before. */
const runs = CAMPAIGNS.filter(({ simulate }) => simulate !== undefined).map((campaign) => ({
  ...campaign,
  rounds: Number(given.seeds),
  seed,
  otherSeeds: failedSeeds(campaign.name),
}));
/** Simulations with a known bug, which is added to the sources on purpose. */
const searches = KNOWN_BUGS.filter(({ isRare, isForQuorumAlone }) => !isRare && !isForQuorumAlone)
  .slice(0, Number(given.mutants))
  .map(({ name, shape, transactions }) => ({
    name,
    isSearch: true,
    simulate: [
      ...[
        '--mutant',
        name,
        '--shape',
        shape,
        '--brokers',
        '3',
        '--seconds',
        String(SEARCH_SECONDS),
      ],
      ...(transactions ? ['--transactions'] : []),
    ],
    rounds: SEARCH_SEEDS,
    seed,
  }));

for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => {
    endTurns();
    process.exit(130);
  });

const left = [...runs, ...searches];
let failures = 0;
await Promise.all(Array.from({ length: PARALLEL_JOBS }, work));
const seconds = Math.round((performance.now() - startedMs) / 1000);
process.stdout.write(`${failures === 0 ? 'no failure' : `${failures} failed`} in ${seconds} s\n`);
process.exit(failures === 0 ? 0 : 1);

async function work() {
  for (let job = left.shift(); job !== undefined; job = left.shift()) {
    const result = await runTurn(job, job.seed);
    const { figures, failedSeeds: found, output, repeat } = result;
    const isRight = job.isSearch ? found.length > 0 : !result.hasFailed;
    if (!isRight) failures += 1;
    const what = job.isSearch
      ? `known bug ${job.name}: ${found.length > 0 ? `found with seed ${found[0]}` : `not found; repeat the search: npm run simulate -- ${job.simulate.join(' ')} --first ${job.seed} --seeds ${job.rounds}`}`
      : `${job.name} from seed ${job.seed}: ${figures.seeds} runs, ${figures.acknowledged} records acknowledged, ${figures.faults} faults`;
    process.stdout.write(`${isRight ? 'ok   ' : 'FAIL '} ${what}\n`);
    if (!isRight && !job.isSearch) process.stdout.write(`${output}\nrepeat this run: ${repeat}\n`);
  }
}
