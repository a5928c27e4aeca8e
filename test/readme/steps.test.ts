import { expect, it } from 'vitest';
import { blocksOf } from './blocks.ts';
import { READER, runBlock } from './run-block.ts';
import { joinSteps } from './steps.ts';

function run(...steps: string[]): Promise<string> {
  const page = steps.map((code) => `\`\`\`js\n${code}\n\`\`\``).join('\n<!-- step -->\n');
  const context = { isCheckout: false, kafka: '', http: '', folder: READER, setup: '' };
  return runBlock(joinSteps(blocksOf(page))[0]!, 'steps', context);
}

it('begins a step when the step before has printed its lines', async () => {
  const output = await run(
    'let n = 0; setTimeout(() => console.log((n += 1))); // prints: 1',
    'console.log(n + 1); // prints: 2',
  );
  expect(output).toMatch(/^1$[^]*^2$/m);
});

it('accepts neither a part of a line nor a line of an earlier step', async () => {
  await expect(run('console.log(1);', 'console.log(12); // prints: 1')).rejects.toThrow(
    'the step at line 5 has to print: 1',
  );
});
