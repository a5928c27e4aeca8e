/**
 * Joins a code block and the blocks marked `step` below it into one program, so that a page with many short examples
 * costs one process. A comment `// prints: TEXT` promises that `console.log` prints exactly this line during its step.
 * The next step begins when all promised lines have appeared, in any order. Other lines are allowed, because a listener
 * also sees intermediate states.
 */
import type { Block } from './blocks.ts';

const DONE = 'all steps have run';

const PRELUDE = `
import { format as formatStepLine } from 'node:util';
const stepOutput = {
  log: console.log,
  lines: [],
  wake() {},
  async expect(line, texts) {
    for (const text of texts) {
      this.log('(the step at line ' + line + ' has to print: ' + text + ')');
      while (!this.lines.includes(text)) await new Promise((resolve) => (this.wake = resolve));
      this.lines.splice(this.lines.indexOf(text), 1);
    }
    this.lines = [];
  },
};
console.log = (...values) => {
  stepOutput.log(...values);
  stepOutput.lines.push(formatStepLine(...values));
  stepOutput.wake();
};
`;

const promisedBy = ({ code }: Block): string[] =>
  [...code.matchAll(/\/\/ prints: (.*)$/gm)].map(([, text]) => text!);

function checked(step: Block): string {
  if (step.language !== 'js' || step.runsUntil !== undefined || step.isInPage)
    throw new Error(`line ${step.line}: a step must be JavaScript, without another marker`);
  return `${step.code}await stepOutput.expect(${step.line}, ${JSON.stringify(promisedBy(step))});\n`;
}

export function joinSteps(blocks: readonly Block[]): readonly Block[] {
  const programs: Block[][] = [];
  for (const block of blocks) {
    if (!block.isStep) programs.push([]);
    const steps = programs.at(-1);
    if (steps === undefined) throw new Error(`line ${block.line}: no program is above this step`);
    steps.push(block);
  }
  return programs.map((steps) => {
    const first = steps[0]!;
    if (steps.length === 1 && promisedBy(first).length === 0) return first;
    const code = `${PRELUDE}${steps.map(checked).join('')}console.log('${DONE}');\n`;
    return { ...first, code, runsUntil: DONE };
  });
}
