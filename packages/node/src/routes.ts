/** The paths of the broker's HTTP server: health checks, metrics and the web console. */
import type { MetricFamily } from '@odradek/broker';
import { CONSOLE_PATH, createConsoleHandlers } from './console-files.ts';
import { text, type HttpHandler, type HttpReply, type HttpRequest } from './http.ts';
import { prometheusContentType, renderPrometheus } from './prometheus.ts';

export interface HealthReport {
  readonly isHealthy: boolean;
  /** Additional fields of the JSON response to `?verbose`. */
  readonly details: Readonly<Record<string, unknown>>;
}

export interface BrokerRoutesOptions {
  /** Whether the broker works. If not, a supervisor should restart the process. */
  readonly live: () => HealthReport;
  /** Whether the broker accepts requests. If not, a load balancer should not send any. */
  readonly ready: () => HealthReport;
  /** Why the broker is not ready, as far as this client may know it. */
  readonly problems?: (request: HttpRequest) => Promise<readonly string[]>;
  readonly metrics: () => readonly MetricFamily[];
}

/** Returns the handler for each path. Health checks do not read the disk, so they never wait for it. */
export function createBrokerRoutes({
  live,
  ready,
  problems,
  metrics,
}: BrokerRoutesOptions): Readonly<Record<string, HttpHandler>> {
  const consoleHandlers = createConsoleHandlers(frontPage);
  return {
    '/': consoleHandlers.page,
    [CONSOLE_PATH]: consoleHandlers.file,
    '/healthz': (request) => health(request, live()),
    '/readyz': async (request) => {
      const shown = request.query.has('verbose') ? await problems?.(request) : undefined;
      const { isHealthy, details } = ready();
      return health(request, { isHealthy, details: { ...details, problems: shown } });
    },
    '/metrics': () => ({
      status: 200,
      contentType: prometheusContentType,
      body: renderPrometheus(metrics()),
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
/readyz   whether the broker accepts requests  (?verbose adds details)
/metrics  metrics in Prometheus' text format`;
