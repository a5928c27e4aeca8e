/** The preferences that Firefox uses in tests. With them, Firefox contacts no other hosts and starts faster. */
const PREFERENCES: Readonly<Record<string, string | number | boolean>> = {
  // Names are not resolved, so Firefox can reach only this machine.
  'network.dns.disabled': true,
  'services.settings.server': 'data:,#none/v1',
  'app.normandy.enabled': false,
  'browser.region.network.url': '',
  'browser.search.update': false,
  'datareporting.policy.dataSubmissionEnabled': false,
  'dom.push.connection.enabled': false,
  'extensions.getAddons.cache.enabled': false,
  'extensions.systemAddon.update.enabled': false,
  'extensions.update.enabled': false,
  'media.gmp-manager.updateEnabled': false,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'toolkit.telemetry.unified': false,
  'browser.aboutwelcome.enabled': false,
  'browser.newtab.preload': false,
  'browser.newtabpage.enabled': false,
  'browser.shell.checkDefaultBrowser': false,
  'browser.startup.homepage_override.mstone': 'ignore',
  'browser.startup.page': 0,
  'dom.disable_open_during_load': false,
  'dom.ipc.processPrelaunch.enabled': false,
  // Otherwise, after failed connections, Firefox waits up to a minute before it opens a WebSocket to the same address.
  'network.websocket.delay-failed-reconnects': false,
};

/** Firefox uses `services.settings.server` only with this variable. */
export const environment: Readonly<Record<string, string>> = { MOZ_REMOTE_SETTINGS_DEVTOOLS: '1' };

/** The content of the file `user.js` in the profile. */
export const preferences = (): string =>
  Object.entries(PREFERENCES)
    .map(([key, value]) => `user_pref(${JSON.stringify(key)}, ${JSON.stringify(value)});\n`)
    .join('');
