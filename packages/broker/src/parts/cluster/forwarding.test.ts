/**
 * A broker forwards some requests from clients to the controller. This file tests what happens to such a request while
 * the cluster has no controller.
 */
import { ManualClock } from '@odradek/ports/testing';
import { ErrorCode, ZERO_UUID, nodeId } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { createTopics } from '../../handlers/19-create-topics.ts';
import { deleteTopics } from '../administration/handlers/20-delete-topics.ts';
import { describeQuorum } from './handlers/55-describe-quorum.ts';
import type { Handler } from '../../handlers/handler.ts';
import { settle } from '../../testing/turns.ts';
import { ControllerProxy } from './controller-proxy.ts';
import { forwarding } from './forwarding.ts';
import { PeerError } from '../../membership/peer-requests.ts';

const created = (errorCode: ErrorCode) => ({ topics: [{ name: 'words', errorCode }] });

/**
 * `answers` are the responses of the controller, in order. An error means that the request was sent, but no response
 * arrived.
 */
const asking = (answers: readonly unknown[]) => {
  const clock = new ManualClock();
  let leader: number | null = null;
  const left = [...answers];
  const proxy = new ControllerProxy({
    nodeId: nodeId(1),
    leaderId: () => (leader === null ? null : nodeId(leader)),
    clock,
    answerHere: () => Promise.reject(new Error('the controller is elsewhere')),
    peers: {
      ask: async () => {
        const next = left.shift();
        if (next instanceof Error) throw next;
        return next as never;
      },
    },
  });
  const { forward } = forwarding({
    proxy,
    isControllerHere: () => false,
    catchUp: async () => {},
  });
  return {
    left,
    /** The response after `afterMs`, or undefined. Node 2 is elected after `electedAtMs`, or never. */
    async ask(handler: Handler, body: object, afterMs: number, electedAtMs = Infinity) {
      let answer: unknown;
      void forward(handler, handler.versions[1], body)?.then((it) => (answer = it));
      for (let ms = 0; ms < afterMs; ms += 50) {
        if (ms >= electedAtMs) leader = 2;
        await settle();
        clock.advance(50);
      }
      await settle();
      return answer;
    },
  };
};

const CREATE = { topics: [{ name: 'words' }, { name: 'more' }], timeoutMs: 3_000 };

it('a forwarded request waits for a controller within its timeout', async () => {
  const { ask, left } = asking([
    created(ErrorCode.NOT_CONTROLLER),
    created(ErrorCode.NONE),
    'asked again',
  ]);
  expect(await ask(createTopics, CREATE, 2_000, 1_000)).toEqual(created(ErrorCode.NONE));
  expect(left).toEqual(['asked again']);
});

it('a forwarded request fails with an error for each topic after its timeout', async () => {
  const timedOut = { errorCode: ErrorCode.REQUEST_TIMED_OUT };
  const first = asking([]);
  expect(await first.ask(createTopics, CREATE, 3_200)).toMatchObject({
    topics: [
      { name: 'words', ...timedOut },
      { name: 'more', ...timedOut },
    ],
  });
  const remove = { topics: [{ name: null, topicId: ZERO_UUID }], topicNames: [], timeoutMs: 100 };
  expect(await asking([]).ask(deleteTopics, remove, 200)).toMatchObject({
    responses: [timedOut],
  });
  expect(await asking([]).ask(describeQuorum, { topics: [] }, 31_000)).toMatchObject({
    ...timedOut,
    topics: [],
  });
});

it('a forwarded request is not sent again if the controller may have received it', async () => {
  const { ask, left } = asking([new PeerError('the link broke'), created(ErrorCode.NONE)]);
  expect(await ask(createTopics, CREATE, 100, 0)).toMatchObject({
    topics: [{ errorCode: ErrorCode.REQUEST_TIMED_OUT }, {}],
  });
  expect(left).toHaveLength(1);
});
