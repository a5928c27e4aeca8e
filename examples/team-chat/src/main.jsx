import { openRooms } from 'odradek/app';
import { createRoot } from 'react-dom/client';
import { SignIn } from './session.jsx';
import { Shell } from './shell.jsx';

if (import.meta.env.PROD)
  navigator.serviceWorker?.register(`/service-worker.js?${import.meta.url}`);

const root = createRoot(document.querySelector('#app'));
/** @type {string} */
const user =
  localStorage.user ??
  (await new Promise((resolve) => root.render(<SignIn onSignedIn={resolve} />)));
try {
  root.render(<Shell rooms={await openRooms({ name: 'team-chat', user })} user={user} />);
} catch (error) {
  root.render(
    <p className="banner danger" role="alert">
      The chat cannot start: {error.message}
    </p>,
  );
}
