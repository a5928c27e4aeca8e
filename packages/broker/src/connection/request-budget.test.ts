import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RequestBudget } from './request-budget.ts';

const budgetOf = (requestsMax = 2) =>
  new RequestBudget({
    requestBytesMax: 100,
    requestsMax: () => requestsMax,
    appendedMax: () => 3,
    waitingBytesMax: 50,
    answerBytesMax: 1000,
  });

describe('the request budget of all connections', () => {
  it('has room until the limit of bytes or of requests is reached', () => {
    const budget = budgetOf();
    budget.take(99);
    expect(budget.hasRoom).toBe(true);
    budget.take(1);
    expect(budget.hasRoom).toBe(false);
    budget.give(99, 1);
    expect(budget.hasRoom).toBe(true);
    budget.take(99);
    expect(budget.hasRoom).toBe(false);
  });

  it('counts produce requests that wait for the disk separately', () => {
    const budget = budgetOf(1);
    for (let n = 0; n < 3; n += 1) {
      expect(budget.hasRoom).toBe(true);
      budget.take(1);
      expect(budget.hasRoom).toBe(false);
      budget.appended();
    }
    expect([budget.hasRoom, budget.requests]).toEqual([false, 3]);
    budget.give(2, 2, 2);
    expect([budget.hasRoom, budget.requests, budget.bytes]).toEqual([true, 1, 1]);
  });

  it('resumes each waiting connection once, when there is room', () => {
    const budget = budgetOf(1);
    const resumed: string[] = [];
    budget.take(10);
    budget.whenRoom(() => resumed.push('a'));
    budget.whenRoom(() => {
      resumed.push('b');
      budget.take(5);
    });
    const gone = () => resumed.push('gone');
    budget.whenRoom(gone);
    expect(budget.waitingForRoom).toBe(3);
    budget.forget(gone);
    expect(budget.waitingForRoom).toBe(2);
    budget.take(10);
    budget.give(10, 1);
    expect(resumed).toEqual([]);
    budget.give(10, 1);
    expect(resumed).toEqual(['a', 'b']);
    budget.give(5, 1);
    expect(resumed).toEqual(['a', 'b']);
  });

  it('resumes only as many waiting connections as there is room for', () => {
    const budget = budgetOf(1);
    let calls = 0;
    budget.take(1);
    for (let n = 0; n < 1_000; n += 1)
      budget.whenRoom(() => {
        calls += 1;
        budget.take(1);
      });
    for (let answered = 1; answered <= 10; answered += 1) {
      budget.give(1, 1);
      expect(calls).toBe(answered);
    }
  });

  it('counts a parked request and its bytes separately', () => {
    const budget = budgetOf(1);
    let isCalled = false;
    budget.take(60);
    budget.whenRoom(() => (isCalled = true));
    expect(budget.mayWait).toBe(true);
    budget.park(60);
    expect([isCalled, budget.requests, budget.waitingBytes, budget.mayWait]).toEqual([
      true,
      0,
      60,
      false,
    ]);
    budget.unpark(60, 1);
    expect([budget.waitingRequests, budget.waitingBytes, budget.mayWait]).toEqual([0, 0, true]);
  });

  it('grants response bytes up to the limit and never a negative number', () => {
    const budget = budgetOf();
    expect(budget.reserveResponse(600)).toBe(600);
    budget.unsent(300);
    expect(budget.reserveResponse(600)).toBe(100);
    budget.unsent(500);
    expect(budget.reserveResponse(1)).toBe(0);
    budget.releaseResponse(600);
    expect(budget.reserveResponse(1000)).toBe(100);
  });

  it('is empty after everything is released, in any order', async () => {
    const aRequest = fc.record({ bytes: fc.nat(40), isParked: fc.boolean(), answer: fc.nat(500) });
    await fc.assert(
      fc.property(
        fc.array(aRequest, { maxLength: 30 }),
        fc.iterator(fc.nat(), { minLength: Infinity }),
        (requests, order) => {
          const budget = budgetOf();
          const back = requests.map(({ bytes, isParked, answer }) => {
            budget.take(bytes);
            if (isParked) budget.park(bytes);
            const taken = budget.reserveResponse(answer);
            return () => {
              if (isParked) budget.unpark(bytes, 1);
              else budget.give(bytes, 1);
              budget.releaseResponse(taken);
            };
          });
          while (back.length > 0) back.splice(order.next().value! % back.length, 1)[0]!();
          const { bytes, requests: count, waitingBytes, waitingRequests, answerBytes } = budget;
          expect([bytes, count, waitingBytes, waitingRequests, answerBytes]).toEqual([
            0, 0, 0, 0, 0,
          ]);
        },
      ),
    );
  });
});
