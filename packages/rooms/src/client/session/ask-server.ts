/** Asks a server one question, on a connection of its own. Each result is undefined if the server cannot be reached, or does not tell. */
import { FrameReader, frameHead } from '../../wire/frames.ts';
import { PROTOCOL_VERSION } from '../../wire/messages.ts';
import type { AppIdentity, PublicUser } from '../../wire/messages.ts';
import { Timer } from '../timer.ts';
import { FRAME_LIMITS } from './server-link.ts';
import type { ServerLinkOptions } from './server-link.ts';

const ANSWER_MS = 10_000;

export interface Asking extends Pick<ServerLinkOptions, 'clock' | 'dial'> {
  readonly credentials?: ServerLinkOptions['credentials'];
}

interface Reply {
  readonly app?: AppIdentity;
  readonly user?: PublicUser;
}

/** Nobody logs in for this. */
export const askForApp = async (asking: Asking): Promise<string | undefined> =>
  (await ask(asking, async () => ({ asksApp: true })))?.app?.id;

/** A server of 0.2.0 names only the user. */
export const askForLogin = (asking: Asking): Promise<Reply | undefined> =>
  ask(asking, async () => ({ token: await asking.credentials?.() }));

function ask(
  { clock, dial }: Asking,
  question: () => Promise<{ asksApp?: true; token?: string | undefined }>,
): Promise<Reply | undefined> {
  const timer = new Timer(clock);
  const frames = new FrameReader(FRAME_LIMITS);
  const answer = new Promise<Reply | undefined>((resolve) => {
    const giveUp = (): void => resolve(undefined);
    timer.limit(ANSWER_MS, giveUp);
    question()
      .then(async (fields) => {
        const connection = await dial();
        void answer.then(() => connection.destroy());
        connection.start({
          onBytes(chunk, isOwned) {
            try {
              frames.add(chunk, isOwned);
              const frame = frames.next();
              if (frame) resolve(frame.message as Reply);
            } catch {
              giveUp();
            }
          },
          onDrain() {},
          onClose: giveUp,
        });
        connection.send([
          frameHead({ type: 'hello', version: PROTOCOL_VERSION, writer: '-', ...fields }),
        ]);
      })
      .catch(giveUp);
  });
  return answer.finally(() => timer.clear());
}
