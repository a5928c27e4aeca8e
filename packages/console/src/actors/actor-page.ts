/** The console's page for one state machine (actor) of a broker. */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import { noticeStyles } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { View } from '../shell/view.ts';
import { actorPageStyles } from './actor-page-styles.ts';
import { titleOfOne } from './kinds.ts';
import { LiveActor } from './live-actor.ts';
import { StatechartElement } from './statechart.ts';

export class ActorPageElement extends View {
  static readonly tag = 'odradek-actor-page';
  static readonly uses = [StatechartElement];
  static override styles = [base, noticeStyles, actorPageStyles];

  readonly #actor = new LiveActor(this, () => {
    const [, nodeId = '', kind = '', name = ''] = this.route.path;
    return { cluster: this.context.bus.cluster, nodeId: Number(nodeId), kind, name };
  });

  override render(): TemplateResult {
    const [, nodeId, kind = '', name] = this.route.path;
    return html`<div class="page">
      <div class="bar">
        <h1>${name}</h1>
        ${this.#actor.badge()}
        <span class="grow"></span>
        <span class="quiet-text"
          >${titleOfOne(kind)} on
          <a href=${this.link(['actors'], { broker: nodeId })}>broker ${nodeId}</a></span
        >
      </div>
      ${this.#actor.content(html`<a class="button" href=${this.link(['actors'])}>All actors</a>`)}
    </div>`;
  }
}
