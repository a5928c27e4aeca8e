// The configuration of the checkout, for one run of test-runs.mjs.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BaseSequencer } from 'vitest/node';
import config from '../../vitest.config.ts';

const tests = JSON.parse(readFileSync(join(process.env.MUTATE_RUN, 'tests.json'), 'utf8')) ?? [];

class OrderOfTests extends BaseSequencer {
  async sort(files) {
    const placeOf = ({ moduleId }) => tests.findIndex(({ file }) => moduleId.endsWith(file));
    return files.toSorted((a, b) => placeOf(a) - placeOf(b));
  }
}

const projects = config.test.projects
  .filter(({ test }) => ['unit', 'system'].includes(test.name))
  .map((project) => ({
    ...project,
    test: {
      ...project.test,
      setupFiles: [...project.test.setupFiles, 'scripts/mutate/in-vitest.mjs'],
      maxWorkers: 1,
    },
  }));

export default { test: { ...config.test, sequence: { sequencer: OrderOfTests }, projects } };
