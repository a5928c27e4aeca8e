/** The paths of the broker's HTTP server: health checks, metrics and the web console. */
import { prometheusContentType } from '@odradek/ports/prometheus';
import { CONSOLE_PATH, createConsoleHandlers } from './console-files.ts';
import { text, type HttpHandler, type HttpReply, type HttpRequest } from './http.ts';

export interface HealthReport {
  readonly isHealthy: boolean;
  /** Additional fields of the JSON response to `?verbose`. */
  readonly details: Readonly<Record<string, unknown>>;
}

export interface BrokerRoutesOptions {
  /** Whether the broker works. If not, a supervisor should restart the process. */
  readonly live: () => HealthReport;
  /** Whether the broker can do its work now. If not, a load balancer should not send any requests. */
  readonly ready: (request: HttpRequest) => Promise<HealthReport>;
  /** In Prometheus' text format. */
  readonly metrics: () => Promise<string>;
}

/** Returns the handler for each path. */
export function createBrokerRoutes({
  live,
  ready,
  metrics,
}: BrokerRoutesOptions): Readonly<Record<string, HttpHandler>> {
  const consoleHandlers = createConsoleHandlers(frontPage);
  return {
    '/': consoleHandlers.page,
    [CONSOLE_PATH]: consoleHandlers.file,
    '/healthz': (request) => health(request, live()),
    '/readyz': async (request) => health(request, await ready(request)),
    '/metrics': async () => ({
      status: 200,
      contentType: prometheusContentType,
      body: await metrics(),
    }),
  };
}

function health({ query }: HttpRequest, { isHealthy, details }: HealthReport): HttpReply {
  const status = isHealthy ? 200 : 503;
  if (!query.has('verbose')) return text(status, isHealthy ? 'ok' : 'not ok');
  return {
    status,
    contentType: 'application/json; charset=utf-8',
    body: `${JSON.stringify({ ok: isHealthy, ...details }, null, 2)}\n`,
  };
}

const frontPage = `Odradek, an event broker that speaks Kafka's protocol.

/         the console, in a browser
/kafka    Kafka's protocol in binary WebSocket messages
/healthz  whether the broker works             (?verbose adds details)
/readyz   whether a write could be stored      (?verbose adds details, ?reads asks only for reading)
/metrics  metrics in Prometheus' text format`;
