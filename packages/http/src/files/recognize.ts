import { USER_HEADER, isFileKey } from '@odradek/rooms/server';
import { baseOf } from '@odradek/transport/http';

/** Tells the requests for files from an app's own below `PATH/files/`, for a router that cannot know whether the app has files. */
export function isFileRequest(path: string, { url, method, headers }: Request): boolean {
  const prefix = `${baseOf(path)}/files/`;
  const { pathname } = new URL(url);
  if (!pathname.startsWith(prefix)) return false;
  const [route, ...rest] = pathname.slice(prefix.length).split('/');
  if (route === 'uploads' || route === 'content') return isFileKey(rest.at(-1) ?? '');
  if (route !== 'status' || rest.length > 0) return false;
  if (method !== 'OPTIONS') return headers.has(USER_HEADER);
  const announced = headers.get('access-control-request-headers') ?? '';
  return announced.split(',').some((name) => name.trim().toLowerCase() === USER_HEADER);
}
