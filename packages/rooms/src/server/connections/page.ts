/** What the parts that serve one page share. */
import type { Recipient } from '../readers/recipient.ts';
import type { Output } from './output.ts';

/** A page that has been welcomed. */
export interface Page extends Recipient {
  readonly memberId: string;
  readonly output: Output;
}
