/** Opens a page that runs by itself in Firefox or WebKit, with an empty profile. */
import { Firefox } from './firefox/firefox.ts';
import { needsLinux } from './systems.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { openWebKit } from './webkit.ts';

export const OTHER_BROWSERS: Readonly<Record<string, (url: string) => Promise<AsyncDisposable>>> = {
  async Firefox(url) {
    const profile = await temporaryFolder();
    const firefox = await Firefox.start(profile.path);
    await firefox.open(url);
    return {
      [Symbol.asyncDispose]: () => firefox.kill().then(() => profile[Symbol.asyncDispose]()),
    };
  },
  WebKit(url) {
    needsLinux('WebKitGTK');
    return openWebKit(url);
  },
};
