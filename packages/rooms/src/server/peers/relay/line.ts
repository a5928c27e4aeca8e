/** One attempt to have a page served by one owner. All that the owner knows of the page ends with it. */
import type { PageConnection } from '../../connections/page-connection.ts';
import type { RoomMessage } from '../../connections/page-rooms.ts';
import type { Doubt } from '../../readers/queries/hidden-notice.ts';

export interface Line {
  /** Whether so much waits that the page's socket must not be read. The page's `changes` tell of the end. */
  readonly isFull: boolean;
  send(message: RoomMessage, body: Uint8Array): void;
  /** Its user hears nothing afterwards. */
  close(): void;
}

export interface LineUser {
  readonly page: PageConnection;
  readonly doubt: Doubt | undefined;
  /** Gets whole frames, and may keep them. */
  onFrames(frames: Uint8Array): void;
  onLost(cause?: Error): void;
}

/** Calls `goOn` when the page reads again, and never if it closes first. */
export const afterDrain = ({ changes, output }: PageConnection, goOn: () => void): void =>
  void changes.until(() => !output.isBlocked).then(goOn, () => {});
