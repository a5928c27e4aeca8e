/** Selects the part of the request context that the group coordinator needs. */
import type { RequestContext } from '../../../handlers/handler.ts';

export const memberContext = (
  context: RequestContext,
): { apiVersion: number; clientId: string; clientHost: string } => ({
  apiVersion: context.apiVersion,
  clientId: context.clientId,
  clientHost: context.clientHost,
});
