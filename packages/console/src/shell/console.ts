/** The main element of the web console. It shows a navigation bar and one view at a time. */
import { LitElement, html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { Bus, Unsubscribe } from '@odradek/client';
import { messageOf } from '@odradek/client/errors';
import { base } from '../look/base.ts';
import { tokens } from '../look/tokens.ts';
import { emptyState, noticeStyles, waiting } from '../elements/notices.ts';
import { CommandLineElement } from '../elements/command-line.ts';
import { parseRoute } from '../routing/route.ts';
import { navigateInMemory } from '../routing/navigation.ts';
import type { Navigation } from '../routing/navigation.ts';
import { DialogElement } from '../elements/dialog.ts';
import { handleKey, shortcutHelp } from './shortcuts.ts';
import { consoleStyles } from './console-styles.ts';
import { storeTheme, readTheme, themes } from './theme.ts';
import type { Theme } from './theme.ts';
import { define } from './view.ts';
import type { ConsoleContext, View } from './view.ts';
import { viewAt, views } from './views.ts';
import type { ViewEntry } from './views.ts';

const NOTIFICATION_MS = 5000;

interface Notification {
  readonly message: string;
  readonly kind: 'done' | 'failed';
}

/** The user who has signed in. */
export interface Account {
  readonly name: string;
  readonly signOut: () => void;
}

export class ConsoleElement extends LitElement {
  static readonly tag = 'odradek-console';
  static readonly uses = [CommandLineElement, DialogElement];
  static override properties = {
    bus: { attribute: false },
    navigation: { attribute: false },
    kafkaAddress: { attribute: false },
    signIn: { attribute: false },
    account: { attribute: false },
    view: { state: true },
    failure: { state: true },
    theme: { state: true },
    notification: { state: true },
    isHelping: { state: true },
  };
  static override styles = [tokens, base, noticeStyles, consoleStyles];

  /** The client that is connected to the cluster. Undefined while the page is still connecting. */
  declare bus: Bus | undefined;
  /** Stores the current place in the console. The default does not change the page's address. */
  declare navigation: Navigation;
  /** An address such as "127.0.0.1:9092", for the commands that the console suggests. */
  declare kafkaAddress: string | undefined;
  /** The form that is shown until the user has signed in. Undefined for clusters without a login. */
  declare signIn: HTMLElement | undefined;
  declare account: Account | undefined;
  declare protected view: View | undefined;
  declare protected failure: string | undefined;
  declare protected theme: Theme;
  declare protected notification: Notification | undefined;
  declare protected isHelping: boolean;
  #entry: ViewEntry | undefined;
  /** The views with `isOffered` that this cluster has. */
  readonly #offered = new Set<ViewEntry>();
  #notificationTimer: ReturnType<typeof setTimeout> | undefined;
  #stopMoving: (() => void) | undefined;
  #stopWatching: Unsubscribe | undefined;
  #keys: Document | this = this;

  constructor() {
    super();
    this.navigation = navigateInMemory();
    this.theme = readTheme();
    this.isHelping = false;
  }

  override connectedCallback(): void {
    super.connectedCallback();
    // If the console fills the page, it handles keys wherever the focus is.
    this.#keys = this.parentElement === document.body ? document : this;
    this.#keys.addEventListener('keydown', this.#onKey as EventListener);
    this.#follow();
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback();
    this.#keys.removeEventListener('keydown', this.#onKey as EventListener);
    this.#stopMoving?.();
    this.#stopWatching?.();
  }

  override willUpdate(changed: Map<string, unknown>): void {
    // The address may be found after the first view is shown.
    if (changed.has('kafkaAddress') && this.view !== undefined && this.bus !== undefined)
      this.view.context = this.#contextOf(this.bus);
    if (!changed.has('bus') && !changed.has('navigation')) return;
    this.#entry = undefined;
    this.#offered.clear();
    // The next user must not see the data of the last one.
    if (this.bus === undefined) this.view = undefined;
    this.#follow();
  }

  #follow(): void {
    this.#stopMoving?.();
    this.#stopWatching?.();
    this.#stopMoving = this.navigation.onMoved(() => void this.#show());
    this.#stopWatching = this.bus?.status.subscribe(() => this.requestUpdate());
    void this.#show();
  }

  /** Shows the view of the current place. If the view is already shown, it only gets the new route. */
  async #show(): Promise<void> {
    const { bus } = this;
    if (bus === undefined) return;
    const route = parseRoute(this.navigation.place);
    const entry = viewAt(route.path);
    if (entry === this.#entry && this.view !== undefined) {
      this.view.route = route;
      this.requestUpdate();
      return;
    }
    this.#entry = entry;
    for (const view of views) void this.#offer(view, bus);
    try {
      const element = await entry.load();
      if (entry !== this.#entry) return;
      define(element);
      const view = document.createElement(element.tag) as View;
      view.context = this.#contextOf(bus);
      view.route = parseRoute(this.navigation.place);
      this.failure = undefined;
      this.view = view;
    } catch (error) {
      this.#entry = undefined;
      this.failure = messageOf(error);
    }
  }

  /** A failure is not shown here: the open view shows it, and the next view asks again. */
  async #offer(view: ViewEntry, bus: Bus): Promise<void> {
    if (this.#offered.has(view) || !(await view.isOffered?.(bus).catch(() => false))) return;
    if (bus === this.bus) this.#offered.add(view);
    this.requestUpdate();
  }

  get #tabs(): readonly ViewEntry[] {
    return views.filter(
      (view) => view.title !== undefined && (!view.isOffered || this.#offered.has(view)),
    );
  }

  #contextOf(bus: Bus): ConsoleContext {
    return {
      bus,
      kafkaAddress: this.kafkaAddress,
      hrefOf: (place) => this.navigation.hrefOf(place),
      go: (place, options) => this.navigation.go(place, options),
      notify: (message, kind = 'done') => {
        clearTimeout(this.#notificationTimer);
        this.notification = { message, kind };
        this.#notificationTimer = setTimeout(
          () => (this.notification = undefined),
          NOTIFICATION_MS,
        );
      },
    };
  }

  override render(): TemplateResult {
    this.style.colorScheme = this.theme === 'system' ? 'light dark' : this.theme;
    return html`
      <header>
        <a
          class="brand"
          aria-label="Odradek"
          href=${this.navigation.hrefOf('/')}
          @click=${this.#onClick}
        >
          ${logo}<b>Odradek</b>
        </a>
        <nav aria-label="Views">
          ${this.signIn === undefined ? this.#tabs.map((view) => this.#tab(view)) : nothing}
        </nav>
        ${this.signIn === undefined ? this.#status() : nothing} ${this.#signOut()}
        <button
          class="quiet keys"
          aria-label="Keyboard shortcuts"
          @click=${() => (this.isHelping = true)}
        >
          ?
        </button>
        <select aria-label="Colours" @change=${this.#themeChosen}>
          ${themes.map(
            (theme) =>
              html`<option value=${theme} ?selected=${theme === this.theme}>
                ${theme === 'system' ? 'Auto' : theme === 'light' ? 'Light' : 'Dark'}
              </option>`,
          )}
        </select>
      </header>
      <main @click=${this.#onClick}>${this.#content()}</main>
      ${
        this.isHelping
          ? html`<odradek-dialog
              heading="Keyboard shortcuts"
              @closed=${() => (this.isHelping = false)}
              >${shortcutHelp()}</odradek-dialog
            >`
          : nothing
      }
      <div role="status" aria-live="polite">
        ${
          this.notification === undefined
            ? nothing
            : html`<div class="notification ${this.notification.kind}">
                ${this.notification.message}
              </div>`
        }
      </div>
    `;
  }

  #tab({ title, path }: ViewEntry): TemplateResult {
    const isHere = (this.#entry?.path ?? '').split('/')[0] === path;
    return html`<a
      href=${this.navigation.hrefOf(`/${path}`)}
      aria-current=${isHere ? 'page' : nothing}
      @click=${this.#onClick}
      >${title}</a
    >`;
  }

  #signOut(): TemplateResult | typeof nothing {
    const { account } = this;
    if (account === undefined) return nothing;
    return html`<button
      class="quiet sign-out"
      title="Signed in as ${account.name}"
      @click=${() => account.signOut()}
    >
      Sign out
    </button>`;
  }

  #content(): TemplateResult | HTMLElement {
    if (this.signIn !== undefined) return this.signIn;
    if (this.failure !== undefined)
      return emptyState({
        heading: 'This view could not be loaded',
        text: this.failure,
        action: html`<button @click=${() => void this.#show()}>Try again</button>`,
      });
    return this.view ?? waiting('Connecting to the broker…');
  }

  #status(): TemplateResult {
    const { connection, lastError } = this.bus?.status.getSnapshot() ?? {
      connection: 'connecting',
      lastError: undefined,
    };
    const isUp = connection === 'connected';
    return html`<div
      class="status ${isUp ? 'up' : ''}"
      role="status"
      title=${lastError ?? 'The connection to the cluster'}
    >
      <i></i><span>${connection}</span>
    </div>`;
  }

  readonly #onKey = (event: KeyboardEvent): void => {
    const isHandled = handleKey(event, {
      view: this.view,
      goToTab: (index) => {
        const tab = this.#tabs[index];
        if (tab !== undefined) this.navigation.go(`/${tab.path}`);
      },
      help: () => (this.isHelping = true),
    });
    if (isHandled) event.preventDefault();
  };

  #themeChosen(event: Event): void {
    const { value } = event.target as HTMLSelectElement;
    this.theme = value as Theme;
    storeTheme(this.theme);
  }

  /**
   * Handles clicks on links. Without this, links would change the page's address, which may belong to another
   * application.
   */
  #onClick(event: MouseEvent): void {
    const link = event.composedPath().find((each) => each instanceof HTMLAnchorElement);
    if (link === undefined || event.ctrlKey || event.metaKey || event.shiftKey) return;
    const { hash } = link;
    if (!hash.startsWith('#/')) return;
    event.preventDefault();
    this.navigation.go(hash.slice(1));
  }
}

const logo = html`<svg
  viewBox="0 0 32 32"
  fill="none"
  stroke-width="2.6"
  stroke-linecap="round"
  aria-hidden="true"
>
  <path d="M16 3v26M4.7 9.5l22.6 13M27.3 9.5l-22.6 13" />
  <path d="M16 9.5l5.6 3.2v6.6L16 22.5l-5.6-3.2v-6.6z" />
</svg>`;
