/**
 * The test suite for all transports, such as TCP and WebSocket. It checks the rules in ../transport.ts. Each transport
 * has a test file that calls `connectionContract` and passes a function for opening connections. Each file in
 * connection/ tests one aspect of a connection, such as closing or backpressure.
 */
import { afterEach, describe } from 'vitest';
import { testBackpressure, testDropping } from './connection/backpressure.ts';
import { testBothEnds } from './connection/both-ends.ts';
import { testClosing } from './connection/closing.ts';
import { testDelivery } from './connection/delivery.ts';
import {
  ConnectionSubject,
  type ConnectedPair,
  type ConnectionContractLimits,
  type ConnectionContractSetup,
} from './connection/subject.ts';

/** Registers the tests. Each test that opens a pair calls `setup` first. */
export function connectionContract(
  name: string,
  setup: () => Promise<ConnectionContractSetup>,
  { cannotHoldBack = [], cannotDrop = [] }: ConnectionContractLimits = {},
): void {
  describe(`a ${name} connection`, () => {
    let host: ConnectionContractSetup | undefined;
    const connect = async (): Promise<ConnectedPair> => {
      host ??= await setup();
      return host.connect();
    };
    afterEach(async () => {
      await host?.dispose();
      host = undefined;
    });

    for (const subject of [
      new ConnectionSubject('near', 'far', connect),
      new ConnectionSubject('far', 'near', connect),
    ]) {
      const { from, to } = subject;
      describe(`from ${from} to ${to}`, () => {
        testDelivery(subject);
        testClosing(subject);
        if (cannotHoldBack.includes(to)) return;
        testBackpressure(subject);
        if (!cannotDrop.includes(from)) testDropping(subject);
      });
    }
    testBothEnds(connect);
  });
}
