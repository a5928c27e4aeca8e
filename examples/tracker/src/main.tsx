import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import '../../common/src/theme.css';
import { App } from './app.tsx';
import { report } from './shell/problem.ts';

if (import.meta.env.PROD)
  navigator.serviceWorker?.register(`/service-worker.js?${import.meta.url}`).catch(reportError);
// A write that the browser cannot store rejects, and is shown through this.
addEventListener('unhandledrejection', ({ reason }) => report(reason));

createRoot(document.querySelector('#app')!).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
