/** Returns the paths of the browsers. A test that asks for a missing browser fails, and says how to get it. */
import * as programs from '../../scripts/setup/programs.mjs';

const required = (name: string, find: () => string | undefined) => (): string => {
  const path = find();
  if (path === undefined)
    throw new Error(
      `${name} is not installed. "npm run setup" prints the command that installs it`,
    );
  return path;
};

export const findChromium = required('Chromium', programs.findChromium);
export const findWholeChromium = required('Chromium', programs.findWholeChromium);
export const findFirefox = required('Firefox', programs.findFirefox);
export const findWebKit = required('WebKitGTK', programs.findWebKit);
