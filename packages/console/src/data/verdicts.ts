/** Shows what a rule of the app says about a user. */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import type { RuleVerdict } from '@odradek/rooms/operator';

const WORDING: Readonly<Record<RuleVerdict['outcome'], string>> = {
  allowed: 'by',
  refused: 'by',
  failed: 'because of an error in',
  missing: 'because the app has no',
};

export function verdictLine({ outcome, rule, reason }: RuleVerdict): TemplateResult {
  const badge =
    outcome === 'allowed'
      ? html`<span class="badge good">Allowed</span>`
      : html`<span class="badge bad">Refused</span>`;
  return html`${badge} ${WORDING[outcome]}
    <code class="mono">${rule}</code>${reason && `: ${reason}`}`;
}

export const whyHidden = ({ outcome, rule, reason }: RuleVerdict): string =>
  `Hidden ${WORDING[outcome]} ${rule}${reason ? `: ${reason}` : ''}`;
