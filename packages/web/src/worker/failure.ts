/** Converts a failure that the broker's web worker reports into an `Error` object for the web page. */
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
