import { ErrorCode, offset, type Offset } from '@odradek/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Acknowledgements } from './acknowledgements.ts';

type Step =
  | { readonly do: 'wait'; readonly nextOffset: Offset }
  | { readonly do: 'reached'; readonly mark: Offset; readonly errorCode: ErrorCode }
  | { readonly do: 'failAll'; readonly errorCode: ErrorCode };

const anOffset = fc.nat(40).map(offset);
const aStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ do: fc.constant('wait' as const), nextOffset: anOffset }) },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('reached' as const),
      mark: anOffset,
      errorCode: fc.constantFrom<ErrorCode>(
        ErrorCode.NONE,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
      ),
    }),
  },
  fc.record({
    do: fc.constant('failAll' as const),
    errorCode: fc.constant<ErrorCode>(ErrorCode.NOT_LEADER_OR_FOLLOWER),
  }),
);

describe('acknowledgements', () => {
  it('answer each request once, when its offset is reached, the lowest offset first', async () => {
    await fc.assert(
      fc.property(fc.array(aStep, { maxLength: 120 }), (steps) => {
        const queue = new Acknowledgements();
        const answers: string[] = [];
        const expected: string[] = [];
        // The model: all waiting requests, sorted by offset. Requests with the same offset keep their order.
        let waiting: { readonly id: number; readonly nextOffset: Offset }[] = [];
        let id = 0;
        for (const step of steps) {
          if (step.do === 'wait') {
            const own = id++;
            queue.wait(step.nextOffset, (errorCode) => answers.push(`${own}:${errorCode}`));
            waiting.push({ id: own, nextOffset: step.nextOffset });
            waiting = waiting.toSorted((a, b) => a.nextOffset - b.nextOffset);
          } else {
            const upTo = step.do === 'reached' ? step.mark : Infinity;
            for (const it of waiting)
              if (it.nextOffset <= upTo) expected.push(`${it.id}:${step.errorCode}`);
            waiting = waiting.filter((it) => it.nextOffset > upTo);
            if (step.do === 'reached') queue.reached(step.mark, step.errorCode);
            else queue.failAll(step.errorCode);
          }
          expect(answers).toEqual(expected);
          expect(queue.size).toBe(waiting.length);
        }
      }),
    );
  });

  it('count only the waiting requests, also after thousands of answers', () => {
    const queue = new Acknowledgements();
    let answered = 0;
    for (let next = 1; next <= 10_000; next++) {
      queue.wait(offset(next), () => answered++);
      if (next > 10) queue.reached(offset(next - 10));
    }
    expect(answered).toBe(9_990);
    expect(queue.size).toBe(10);
  });

  it('accept a new request while another one is answered', () => {
    const queue = new Acknowledgements();
    const answers: string[] = [];
    queue.wait(offset(1), () => {
      answers.push('first');
      queue.wait(offset(2), () => answers.push('again'));
      queue.wait(offset(9), () => answers.push('later'));
    });
    queue.reached(offset(2));
    expect(answers).toEqual(['first', 'again']);
    expect(queue.size).toBe(1);
  });

  it('answer no request twice if a callback fails the waiting requests', () => {
    const queue = new Acknowledgements();
    const answers: string[] = [];
    queue.wait(offset(1), (errorCode) => answers.push(`a ${errorCode}`));
    queue.wait(offset(2), (errorCode) => {
      answers.push(`b ${errorCode}`);
      queue.failAll(ErrorCode.KAFKA_STORAGE_ERROR);
    });
    queue.wait(offset(3), (errorCode) => answers.push(`c ${errorCode}`));
    queue.reached(offset(3));
    expect(answers).toEqual(['a 0', 'b 0', `c ${ErrorCode.KAFKA_STORAGE_ERROR}`]);
    expect(queue.size).toBe(0);
  });
});
