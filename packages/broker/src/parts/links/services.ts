import { handlerUsing } from '../../handlers/handler.ts';
import type { TransactionServices } from '../transactions/services.ts';
import type { Decision } from '../../controller/outcome.ts';
import type { LinkNode } from '../../metadata/nodes.ts';
import type { LinkSnapshot } from './running-link.ts';

/** Creates and describes the links to other clusters (link-manager.ts). */
export interface LinkService {
  create(name: string, link: LinkNode): Promise<Decision<null>>;
  delete(name: string): Promise<Decision<null>>;
  /** Begins to end the copying, so that clients may write to the copies. */
  promote(name: string, isForced: boolean): Decision<null>;
  /** Undefined if the link does not exist. */
  describe(name: string): LinkSnapshot | undefined;
}

/** What this part adds to the broker's services. */
export interface Links {
  /** `manager` is undefined if this broker cannot run links. */
  readonly links: { manager: LinkService | undefined };
}

export type LinkServices = TransactionServices & Links;

export const handler = /*@__PURE__*/ handlerUsing<LinkServices>();
