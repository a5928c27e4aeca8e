/**
 * Gives a media element the URL of a file, and carries its position over when the URL changes. A change interrupts the sound. So
 * the element keeps its URL while it plays from what it has, and gets the newest one when it needs more.
 */
import type { FileStore } from '@odradek/rooms/client/files';

/** What `playFile` uses of a `<video>` or an `<audio>`. */
export interface MediaElementLike {
  src: string;
  currentTime: number;
  playbackRate: number;
  readonly paused: boolean;
  readonly readyState: number;
  readonly error: unknown;
  play(): Promise<void>;
  pause(): void;
  load(): void;
  removeAttribute(name: string): void;
  addEventListener(type: string, listener: () => void): void;
  removeEventListener(type: string, listener: () => void): void;
}

const HAVE_FUTURE_DATA = 3;

export function bindMedia(element: MediaElementLike, store: FileStore): () => void {
  let given: string | undefined;
  let renewedAtSecond = -Infinity;
  let isPaused = element.paused;

  /** A browser may pause an element that has failed, which is not the user's wish. */
  function notePause(): void {
    if (!element.error) isPaused = element.paused;
  }

  function unload(): void {
    element.removeAttribute('src');
    element.load();
  }

  function replace(url: string): void {
    const { currentTime, playbackRate } = element;
    notePause();
    element.src = url;
    element.currentTime = currentTime;
    element.playbackRate = playbackRate;
    // If the browser refuses to play, the element shows as paused, or has an `error`.
    if (!isPaused) element.play().catch(() => {});
    // Otherwise `autoplay` would start what the user has paused.
    else if (currentTime > 0) element.pause();
  }

  function update(): void {
    const { url } = store.getSnapshot();
    if (url === given) return;
    if (url === undefined) unload();
    else if (given === undefined) element.src = url;
    else replace(url);
    given = url;
  }

  /** An element does not tell why it gets no bytes. A file that cannot be played gets only one new ticket at each position. */
  function recover(): void {
    if (store.getSnapshot().url !== given) return updateIfNeeded();
    if (Math.abs(element.currentTime - renewedAtSecond) < 1) return;
    renewedAtSecond = element.currentTime;
    store.renewTicket();
  }

  function updateIfNeeded(): void {
    const canGoOn = given && !element.error && element.readyState >= HAVE_FUTURE_DATA;
    if (!canGoOn || store.getSnapshot().url === undefined) update();
  }

  const listeners = Object.entries({
    play: notePause,
    pause: notePause,
    waiting: update,
    seeking: update,
    stalled: recover,
    error: recover,
  });
  for (const [type, listener] of listeners) element.addEventListener(type, listener);
  const unsubscribe = store.subscribe(updateIfNeeded);
  update();
  return () => {
    unsubscribe();
    for (const [type, listener] of listeners) element.removeEventListener(type, listener);
    unload();
  };
}
