/**
 * In a browser, the broker runs in a web worker, which reports its failures to the page. This file converts such a
 * report into an `Error`.
 */
import { VolumeError, type VolumeErrorKind } from '@odradek/ports';
import type { Failure } from './control.ts';

/** The broker or its worker could not start, or had to stop. The message has the reason. */
export class HostedBrokerError extends Error {
  override readonly name = 'HostedBrokerError';
}

export const errorOf = ({ name, kind, message }: Failure): Error =>
  name === 'VolumeError'
    ? new VolumeError(kind as VolumeErrorKind, message)
    : new HostedBrokerError(message);
