/** The path of the system's Chromium, and the command-line flags with which tests start it. */
export { findChromium, findWholeChromium } from './installed.ts';

/**
 * The sandbox is disabled, because it needs namespaces, and root in a container may not create them. The other flags
 * keep Chromium from contacting its own servers.
 */
export const chromiumFlags: readonly string[] = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];
