/** A Vitest reporter that appends the duration of each test file to a file. `npm test` prints the longest. */
import { appendFileSync } from 'node:fs';
import { relative } from 'node:path';
import type { Reporter, TestModule } from 'vitest/node';

export const fileTimes = (path: string): Reporter => ({
  onTestModuleEnd(module: TestModule): void {
    const { setupDuration, collectDuration, duration } = module.diagnostic();
    const line = {
      file: relative(process.cwd(), module.moduleId),
      project: module.project.name.replace(/ \(.*\)$/, ''),
      seconds: Math.round(setupDuration + collectDuration + duration) / 1000,
    };
    appendFileSync(path, `${JSON.stringify(line)}\n`);
  },
});
