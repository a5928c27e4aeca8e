/**
 * Renders the demo's three buttons that simulate failures: killing the partition leader, disconnecting it from the
 * network, and taking this tab offline. A second click on a button undoes its action.
 */
import { html } from 'lit';
import type { TemplateResult } from 'lit';
import type { BrokerState } from '@odradek/web/shared-cluster';
import type { Session, SessionSnapshot } from '../session/session.ts';

interface Action {
  readonly label: string;
  readonly isUndo: boolean;
  readonly run: (() => void) | undefined;
}

export function clusterControls(session: Session): TemplateResult {
  const snapshot = session.getSnapshot();
  const { isOffline } = snapshot;
  return html`
    <div class="controls">
      ${button('kill', kill(session, snapshot))} ${button('cut', cut(session, snapshot))}
      ${button('offline', {
        label: isOffline ? 'Go online' : 'Go offline',
        isUndo: isOffline,
        run: () => session.setOffline(!isOffline),
      })}
      <a class="button" id="another-tab" href=${location.href} target="_blank" rel="noopener"
        >Open another tab</a
      >
    </div>
  `;
}

const button = (id: string, { label, isUndo, run }: Action): TemplateResult =>
  html`<button id=${id} class=${isUndo ? 'undo' : ''} ?disabled=${run === undefined} @click=${run}>
    ${label}
  </button>`;

function kill(session: Session, snapshot: SessionSnapshot): Action {
  const down = first(snapshot, 'down');
  if (down !== undefined)
    return {
      label: `Bring broker ${down} back`,
      isUndo: true,
      run: () => session.order('start', down),
    };
  const leader = leaderOf(snapshot);
  return {
    label: 'Kill the leader',
    isUndo: false,
    run: leader === undefined ? undefined : () => session.order('terminate', leader),
  };
}

function cut(session: Session, snapshot: SessionSnapshot): Action {
  const cutOff = first(snapshot, 'cutOff');
  if (cutOff !== undefined)
    return {
      label: `Plug broker ${cutOff} in`,
      isUndo: true,
      run: () => session.order('joinNetwork', cutOff),
    };
  const leader = leaderOf(snapshot);
  return {
    label: 'Unplug the leader',
    isUndo: false,
    run: leader === undefined ? undefined : () => session.order('leaveNetwork', leader),
  };
}

const first = ({ brokers }: SessionSnapshot, wanted: BrokerState): number | undefined =>
  brokers.find(({ state }) => state === wanted)?.nodeId;

/** Undefined if the leader has failed, although the metadata may still name it. */
export const leaderOf = ({ brokers, facts }: SessionSnapshot): number | undefined =>
  brokers.find(({ nodeId, state }) => nodeId === facts?.leaderId && state === 'running')?.nodeId;
