import './style.css';
import './ui/log-panel.css';
import { defineEmbeddedActor } from '@odradek/console/embedded-actor';
import { OfflineStart } from './offline-start.ts';
import { Session } from './session/session.ts';
import { BoardView } from './ui/board-view.ts';
import { ClusterPicture } from './ui/cluster-picture.ts';
import { DemoPage } from './ui/demo-page.ts';
import { LogPanel } from './ui/log-panel.ts';
import { PointerLayer } from './ui/pointer-layer.ts';

defineEmbeddedActor();
customElements.define('board-view', BoardView);
customElements.define('pointer-layer', PointerLayer);
customElements.define('cluster-picture', ClusterPicture);
customElements.define('log-panel', LogPanel);
customElements.define('demo-page', DemoPage);

const query = new URLSearchParams(location.search);
const server = query.get('server')?.trim();
const session = new Session(server === '' ? undefined : server, query.get('storage') ?? undefined);
const offlineStart = new OfflineStart();

const page = document.createElement('demo-page') as DemoPage;
page.session = session;
page.offlineStart = offlineStart;
document.body.append(page);
void offlineStart.register().catch(() => {});
