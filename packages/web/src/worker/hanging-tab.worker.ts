/** For tests: works like tab.worker.ts, but the page can make this worker hang. */
import './tab.worker.ts';
import { hangOnRequest } from './hang-on-request.testing.ts';

hangOnRequest();
