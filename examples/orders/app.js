import { defineApp, refuse } from 'odradek/app';
import { ITEMS, orders, stock } from './src/machines.js';

const isWithin = (number, min, max) => Number.isInteger(number) && number >= min && number <= max;
// `reserved` is missing here, because only the stock may say that.
/** @param {import('xstate').AnyEventObject} event */
const isValid = ({ type, item, quantity, payWithinMs }) =>
  type === 'place'
    ? ITEMS.includes(item) && isWithin(quantity, 1, 10) && isWithin(payWithinMs, 1000, 600_000)
    : type === 'pay' || type === 'cancel';

/** @type {(authenticate: import('odradek/app').App['authenticate'], origins?: string[]) => import('odradek/app').App} */
export const appOf = (authenticate, origins = []) =>
  defineApp({
    actors: [orders, stock],
    authenticate,
    origins,
    limits: { user: { storedBytes: 10_000_000 }, roomStoredBytes: 200_000_000 },
    rooms: {
      'stock/:item': { read: () => true },
      'order/:owner/:number': {
        read: () => true,
        send: (user, { params, event }) =>
          user.id === params.owner ? isValid(event) : refuse('this is not your order'),
      },
    },
  });

/** For `odradek room import` and `room check`, which need only its topics. It signs nobody in. */
export const app = appOf(() => undefined);
