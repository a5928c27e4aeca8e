export type { HttpClient, HttpHandler, HttpHandlerOptions } from './api.ts';
export type { BodyReader, Exchange, ExchangeListener, ResponseHeaders } from './front/exchange.ts';
export { isFileRequest } from './files/recognize.ts';
export { createUpgradeCheck } from './front/origins.ts';
export { createHttpHandler, servedBelow } from './handler.ts';
export { entranceOf, identifyBy, identifyPacked, packRequest, verifierOf } from './identify.ts';
export type { Identification, RequestHead, TokenConfig } from './identify.ts';
export { createRefusalLog, type RefusalLog } from './refusal-log.ts';
