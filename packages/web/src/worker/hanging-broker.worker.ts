/** For tests: a worker that runs a broker. A test can make this worker hang. */
import './broker.worker.ts';
import { hangOnRequest } from './hang-on-request.testing.ts';

hangOnRequest();
