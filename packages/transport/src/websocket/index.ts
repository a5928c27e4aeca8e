export {
  createAppOriginCheck,
  createHostCheck,
  createOriginCheck,
  isLoopback,
  type CheckResult,
  type HostCheck,
  type OriginCheck,
} from './request-check.ts';
/** @deprecated Use CheckResult. */
export type { CheckResult as Verdict } from './request-check.ts';
export {
  createWebSocketAcceptor,
  heartbeatIntervalMsDefault,
  type WebSocketAcceptor,
  type WebSocketAcceptorOptions,
} from './acceptor.ts';
export { messageBytesMax } from './messages.ts';
export { missedHeartbeatsMax } from './heartbeat.ts';
/** @deprecated Use missedHeartbeatsMax. */
export { missedHeartbeatsMax as silentBeatsMax } from './heartbeat.ts';
export {
  createWebSocketDial,
  dialWebSocket,
  type WebSocketClass,
  type WebSocketDialOptions,
  type WebSocketLike,
} from './client.ts';
export { loadNodeWebSocket } from './node-web-socket.ts';
