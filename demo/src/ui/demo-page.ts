/**
 * The top-level element of the demo page. It shows a shared task board, the people who are using it, the brokers,
 * the statechart of a chosen actor, and what has happened lately.
 */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { Session, SessionSnapshot } from '../session/session.ts';
import type { OfflineStart } from '../offline-start.ts';
import { actorPanel } from './actor-panel.ts';
import type { ActorChoice } from './actor-panel.ts';
import { clusterControls, leaderOf } from './cluster-controls.ts';
import { activityList } from './activity-list.ts';
import { LightElement } from './light-element.ts';
import type { Observable } from './light-element.ts';
import { serverField } from './server-field.ts';

export class DemoPage extends LightElement {
  declare session: Session;
  declare offlineStart: OfflineStart;
  #chosen: ActorChoice | undefined;
  /** The selector of the button that has opened the statechart. It gets the focus back. */
  #opener = '';

  protected override observed(): readonly Observable[] {
    return [this.session, this.session.activities, this.offlineStart];
  }

  protected override render(): TemplateResult {
    const { session } = this;
    const snapshot = session.getSnapshot();
    return html`
      <header>
        <img src="./icon.svg" alt="" width="40" height="40" />
        <div class="title">
          <h1>Odradek</h1>
          <p>An event bus that runs in your browser tabs</p>
        </div>
        ${this.#people(snapshot)} ${serverField(session.server)}
      </header>
      ${
        this.offlineStart.hasUpdate
          ? html`<p class="notice">
              A new version is available.
              <button id="update" @click=${() => this.offlineStart.update()}>Update</button>
            </p>`
          : nothing
      }
      ${
        snapshot.failure === undefined
          ? nothing
          : html`<p class="notice failure" role="alert">
              The board cannot be opened: ${snapshot.failure}
            </p>`
      }
      <main>
        <div class="work">
          <div class="board-frame">
            <board-view .session=${session}></board-view>
            <pointer-layer .session=${session} aria-hidden="true"></pointer-layer>
          </div>
          <log-panel .session=${session}></log-panel>
          ${this.#chosen === undefined ? nothing : actorPanel(session, this.#chosen, this.#choose)}
        </div>
        <aside aria-label="Brokers and recent changes">
          <section class="panel">
            <h2>Three brokers in this browser</h2>
            <p class="idea">
              Each broker and replica is an XState actor in a web worker. Click one to see its live
              statechart.
            </p>
            <cluster-picture
              .session=${session}
              .chosen=${this.#chosen}
              .choose=${this.#open}
            ></cluster-picture>
            ${clusterControls(session)}
          </section>
          <section class="panel">
            <h2>What happens</h2>
            <p class="status" role="status">${statusOf(session, snapshot)}</p>
            ${activityList(session)}
          </section>
        </aside>
      </main>
    `;
  }

  readonly #open = (choice: ActorChoice): void => {
    this.#opener = `[data-actor="${choice.nodeId}/${choice.kind}"]`;
    this.#choose(choice);
    void this.updateComplete.then(() => this.querySelector<HTMLElement>('.panel.actor')?.focus());
  };

  readonly #choose = (choice: ActorChoice | undefined): void => {
    this.#chosen = choice;
    this.requestUpdate();
    if (choice === undefined) this.querySelector<SVGElement>(this.#opener)?.focus();
  };

  #people({ people, name }: SessionSnapshot): TemplateResult {
    return html`
      <div class="people">
        ${people
          .slice(0, 6)
          .map(
            (each) => html`<span class="person ${this.session.hueOf(each.id)}">${each.name}</span>`,
          )}
        <label class="person own ${this.session.hueOf(this.session.id)}">
          <span class="unseen">Your name</span>
          <input
            id="name"
            size="8"
            maxlength="24"
            autocomplete="off"
            .value=${name}
            @change=${({ target }: Event) => this.session.rename((target as HTMLInputElement).value)}
          />
        </label>
      </div>
    `;
  }
}

function statusOf({ server, pending }: Session, snapshot: SessionSnapshot): string {
  const { phase, isOffline, bus } = snapshot;
  const wait = `${pending} ${pending === 1 ? 'change waits' : 'changes wait'}`;
  if (phase === 'failed') return 'The board is not available.';
  if (phase === 'starting') return 'The brokers are starting. Your changes wait for them.';
  if (bus?.outbox?.stalled !== undefined)
    return `Changes are no longer sent to the server: ${bus.outbox.stalled}`;
  if (isOffline)
    return server === undefined
      ? `Offline: this tab is disconnected from the others. ${wait} here.`
      : `Offline: this browser is disconnected from the server. ${wait} in this browser.`;
  if (pending > 0) return `${wait} for the ${server === undefined ? 'brokers' : 'server'}.`;
  if (server !== undefined) return 'The server has everything.';
  if (leaderOf(snapshot) === undefined) return 'There is no leader. New changes wait for one.';
  return bus?.isLeader === true
    ? 'Everything is replicated. This tab runs the brokers. If you close it, another open tab takes over.'
    : 'Everything is replicated. Another tab runs the brokers.';
}
