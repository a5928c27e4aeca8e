/**
 * A *line* (local-line.ts, remote-line.ts) is one attempt to have a page served by one owner. All that the owner knows of
 * the page ends with it, and its user hears nothing after `close`.
 */
import type { PageConnection } from '../../connections/page-connection.ts';
import type { Doubt, HiddenNotice } from '../../readers/queries/hidden-notice.ts';

export interface LineUser {
  readonly page: PageConnection;
  readonly doubt: Doubt | undefined;
  /** That of the entrance. It is created when it is first read. */
  readonly hiddenNotice: HiddenNotice;
  /** Gets whole frames, and may keep them. */
  onFrames(frames: Uint8Array): void;
  onLost(cause?: Error): void;
}

/** Calls `goOn` when the page reads again, and never if it closes first. */
export const afterDrain = ({ changes, output }: PageConnection, goOn: () => void): void =>
  void changes.until(() => !output.isBlocked).then(goOn, () => {});
