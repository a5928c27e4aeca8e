import { useSelector } from '@xstate/react';
import { openRooms } from 'odradek/app';
import { useConnection } from 'odradek/react';
import { StrictMode, useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { ITEMS, orders, stock } from './machines.js';
import { Session, SignIn } from './session.jsx';

const query = new URLSearchParams(location.search);
// Only in development, so that the built page has no broker.
const isAlone = import.meta.env.DEV && query.has('alone');
const root = createRoot(document.querySelector('main'));
const name = query.get('user') ?? localStorage.user ?? 'ada';
/** @type {string} */
const user =
  isAlone || name === localStorage.user
    ? name
    : await new Promise((resolve) =>
        root.render(<SignIn name={query.get('user')} onSignedIn={resolve} />),
      );

const rooms = isAlone ? undefined : await openRooms({ name: 'orders', user });
const bus = isAlone ? await (await import('./alone.js')).openAlone() : rooms;

const TITLES = {
  new: 'What would you like?',
  reserving: 'Asking the stock',
  unpaid: 'Reserved for you',
  charging: 'Paying',
  paid: 'Paid, thank you',
  soldOut: 'Sold out',
  cancelled: 'Cancelled',
  expired: 'Not paid in time',
};

const newId = () => `${user}/${crypto.getRandomValues(new Uint32Array(1))[0].toString(16)}`;
if (location.hash === '') location.replace(`#${newId()}`);
function onHashChange(listener) {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}

const useStatus = (actor) =>
  useSyncExternalStore(
    useCallback((listener) => actor.subscribe(listener).unsubscribe, [actor]),
    actor.getStatus,
  );

function Item({ item }) {
  const available = useSelector(stock.get(bus, item), ({ context }) => context.available);
  return (
    <li>
      <b>{available}</b> {item}s
    </li>
  );
}

function Form({ order }) {
  const place = (form) =>
    order.send({
      type: 'place',
      item: form.get('item'),
      quantity: Number(form.get('quantity')),
      payWithinMs: 1000 * form.get('seconds'),
    });
  return (
    <form action={place}>
      <label>
        Item
        <select name="item">
          {ITEMS.map((item) => (
            <option key={item}>{item}</option>
          ))}
        </select>
      </label>
      <label>
        Quantity <input name="quantity" type="number" min="1" max="10" defaultValue="3" required />
      </label>
      <label>
        Seconds to pay
        <input name="seconds" type="number" min="1" max="600" defaultValue="20" required />
      </label>
      <button>Order</button>
    </form>
  );
}

/** @param {{ order: ReturnType<typeof orders.get> }} props */
function Order({ order }) {
  const { value, context, status } = useSelector(order, (snapshot) => snapshot);
  const { isReady, pending, recent } = useStatus(order);
  if (!isReady) return <section>Loading</section>;
  return (
    <section aria-busy={pending > 0}>
      <small>Order {order.id}</small>
      <h2>{TITLES[value]}</h2>
      {value === 'new' && <Form order={order} />}
      {value !== 'new' && (
        <p>
          {context.quantity} × {context.item} {context.customer && `for ${context.customer}`}
        </p>
      )}
      {value === 'unpaid' && (
        <nav>
          <button onClick={() => order.send({ type: 'pay' })}>Pay</button>
          <button onClick={() => order.send({ type: 'cancel' })}>Cancel</button>
        </nav>
      )}
      {status === 'done' && <button onClick={() => (location.hash = newId())}>New order</button>}
      <ol>
        {recent.map(({ type, atMs }) => (
          <li key={`${atMs} ${type}`}>
            <time>{new Date(atMs).toLocaleTimeString()}</time> <code>{type}</code>
          </li>
        ))}
      </ol>
    </section>
  );
}

function Refusal() {
  const [write, setWrite] = useState(null);
  useEffect(() => bus.onRefused(setWrite), []);
  const dismiss = () => write.discard().then(() => setWrite(null));
  return (
    write && (
      <p role="alert">
        Refused: {write.reason} <button onClick={dismiss}>OK</button>
      </p>
    )
  );
}

function App() {
  const id = useSyncExternalStore(onHashChange, () => location.hash.slice(1) || `${user}/1`);
  const connection = useConnection(bus);
  return (
    <>
      <header>
        <h1>Orders</h1>
        <output>{isAlone ? 'no server' : connection}</output>
      </header>
      {rooms && <Session rooms={rooms} user={user} />}
      <ul aria-label="In stock">
        {ITEMS.map((item) => (
          <Item key={item} item={item} />
        ))}
      </ul>
      <Order order={orders.get(bus, id)} />
      {!isAlone && <Refusal />}
    </>
  );
}

root.render(
  <StrictMode>
    <App />
  </StrictMode>,
);
