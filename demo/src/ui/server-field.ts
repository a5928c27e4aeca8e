/**
 * Shows a form for connecting the demo's task board to a server. Submitting the form puts the server's address into the
 * page's URL. Two links then replace the form: one opens the server's web console, and the other switches back to the
 * local board, which exists only in this browser.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';

/** Joining or leaving a server keeps the storage that the visitor has chosen. */
const storage = new URLSearchParams(location.search).get('storage');
const localBoard = storage === null ? './' : `./?${new URLSearchParams({ storage })}`;

export const serverField = (server: string | undefined): TemplateResult =>
  server === undefined
    ? html`
        <form class="server" action="./">
          <label>
            <span class="unseen">Address of a server</span>
            <input name="server" required size="15" placeholder="127.0.0.1:9094" />
          </label>
          ${storage && html`<input type="hidden" name="storage" value=${storage} />`}
          <button>Join a server</button>
        </form>
      `
    : html`
        <div class="server">
          <a id="console" href=${consoleOf(server)} target="_blank" rel="noopener">Console</a>
          <a id="leave" href=${localBoard}>Leave the server</a>
        </div>
      `;

/** Returns the address of the console, which is on the broker's HTTP listener. */
function consoleOf(server: string): string {
  const [first = ''] = server.split(',');
  const address = /^wss?:\/\//.test(first) ? first : `ws://${first}`;
  if (!URL.canParse(address)) return './';
  const { protocol, host } = new URL(address);
  return `${protocol === 'wss:' ? 'https' : 'http'}://${host}/`;
}
