/** What the parts that serve one page share. */
import type { HiddenNotice } from '../readers/queries/hidden-notice.ts';
import type { Recipient } from '../readers/recipient.ts';
import type { Output } from './output.ts';

/** A page that has been welcomed. */
export interface Page extends Recipient {
  readonly memberId: string;
  readonly output: Output;
  /** Set if another part of this server also sends `hidden` to the page, so that both keep to one pace. */
  readonly sharedNotice?: () => HiddenNotice;
}
