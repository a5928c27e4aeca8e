/** `<odradek-actor>` shows the live statechart of one actor in a page that has no console around it. */
import { LitElement, css, html } from 'lit';
import type { TemplateResult } from 'lit';
import { noticeStyles } from '../elements/notices.ts';
import { base } from '../look/base.ts';
import { tokens } from '../look/tokens.ts';
import { define } from '../shell/view.ts';
import { actorPageStyles } from './actor-page-styles.ts';
import { titleOfOne } from './kinds.ts';
import { LiveActor } from './live-actor.ts';
import type { ActorAddress } from './live-actor.ts';
import { StatechartElement } from './statechart.ts';

export type { ActorAddress };

class EmbeddedActorElement extends LitElement {
  static readonly tag = 'odradek-actor';
  static readonly uses = [StatechartElement];
  static override styles = [
    tokens,
    base,
    noticeStyles,
    actorPageStyles,
    css`
      .side .panel {
        max-height: 240px;
      }
      .events,
      .changes {
        max-height: none;
      }
    `,
  ];
  /** Set it before the element is added to the page. Another actor needs another element. */
  declare address: ActorAddress;

  readonly #actor = new LiveActor(this, () => this.address);

  override render(): TemplateResult {
    const { kind, name } = this.address;
    return html`<div class="page">
      <div class="bar"><b>${titleOfOne(kind)} ${name}</b> ${this.#actor.badge()}</div>
      ${this.#actor.content()}
    </div>`;
  }
}

export const defineEmbeddedActor = (): void => define(EmbeddedActorElement);
