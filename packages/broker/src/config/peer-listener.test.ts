import { expect, it } from 'vitest';
import { peerListenerOf } from './peer-listener.ts';

it.each([
  [['PLAINTEXT', 'WS', 'WSS'], 'WSS'],
  [['PLAINTEXT', 'SASL_WSS', 'WS'], 'WS'],
  [['SASL_SSL', 'SASL_WSS'], 'SASL_WSS'],
  [['PLAINTEXT'], undefined],
])('of the listeners %j, brokers connect to %s', (names, expected) => {
  expect(peerListenerOf(names.map((name) => ({ name })))?.name).toBe(expected);
});
