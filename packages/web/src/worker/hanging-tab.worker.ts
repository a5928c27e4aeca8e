/**
 * A test version of tab.worker.ts, the web worker through which browser tabs share a broker. A test can make this
 * version hang by sending it a message.
 */
import './tab.worker.ts';
import { hangOnRequest } from './hang-on-request.testing.ts';

hangOnRequest();
