/** The banner that stays above the grid during "View as user". */
import { html, nothing } from 'lit';
import type { TemplateResult } from 'lit';
import type { RoomAccess, ViewedUser } from '@odradek/rooms/operator';
import type { Place } from './place.ts';
import { cut } from './values.ts';
import { verdictLine } from './verdicts.ts';

export interface Viewed {
  readonly user: ViewedUser;
  readonly source: 'server' | 'operator' | 'unknown';
}

export interface Banner {
  readonly place: Place;
  readonly viewed: Viewed | undefined;
  readonly access: RoomAccess | undefined;
  readonly go: (place: Place) => void;
  readonly editUser: () => void;
}

function origin({ user, source }: Viewed): TemplateResult {
  if (source === 'unknown')
    return html`<b>The server knows only the id, because this user is not connected.</b> If your
      rules read other fields, such as a role, add them with “Edit user”.`;
  return html`${source === 'server' ? 'Signed in as' : 'You entered'}
    <code class="mono">${cut(JSON.stringify(user), 160)}</code>`;
}

function rules({ read, tables }: RoomAccess, name: string | undefined): TemplateResult {
  const view = tables.find(({ table }) => table === name)?.view;
  return html`<p>Reading the room: ${verdictLine(read)}</p>
    ${read.outcome === 'allowed' ? html`<p>${view ? html`Rows and fields: <code class="mono">${view}</code>` : 'No view hides anything in this table.'}</p>` : nothing}`;
}

export const userBanner = ({ place, viewed, access, go, editUser }: Banner): TemplateResult =>
  html`<section class="banner" aria-label="View as user">
    <div class="bar">
      <p class="who"><b>Viewing as ${place.user}.</b> The server logs this.</p>
      <label
        ><input
          type="checkbox"
          name="hidden"
          .checked=${place.hidden === undefined}
          @change=${() => go({ ...place, hidden: place.hidden ? undefined : 'omit' })}
        />Show hidden data</label
      >
      <button ?disabled=${!viewed} @click=${editUser}>Edit user</button>
      <button @click=${() => go({ ...place, user: undefined, hidden: undefined })}>Exit</button>
    </div>
    <div class="bar facts" role="status">
      ${viewed && html`<p>${origin(viewed)}</p>`} ${access && rules(access, place.table)}
    </div>
  </section>`;
