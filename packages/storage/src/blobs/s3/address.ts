/** Reads an address such as `s3://bucket/prefix?endpoint=https://s3.example.org&region=eu-1`. */
import { isKey } from '../keys.ts';

export interface S3Address {
  /** It ends with a slash. */
  readonly bucketUrl: string;
  /** Empty, or it ends with a slash. */
  readonly prefix: string;
  readonly region: string;
  /** The address with its defaults written out. It has no secret. */
  readonly text: string;
}

export interface S3Defaults {
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
}

const ADDRESS = /^s3:\/\/([\da-z][\da-z.-]{1,62})(?:\/([^?]*?)\/?)?(?:\?(.*))?$/;
const PARAMETERS = ['endpoint', 'region', 'style'];

/** Throws RangeError. Its message does not repeat the address, into which somebody may have put a password. */
export function parseS3Address(address: string, defaults: S3Defaults = {}): S3Address {
  const [, bucket, path = '', query] = ADDRESS.exec(address) ?? [];
  if (bucket === undefined || (path !== '' && !isKey(path)))
    throw new RangeError(
      'write s3://BUCKET or s3://BUCKET/PREFIX, without credentials. The prefix may have a-z, 0-9, _ and - between slashes',
    );
  const parameters = new URLSearchParams(query);
  if ([...parameters.keys()].some((name) => !PARAMETERS.includes(name)))
    throw new RangeError(`an address of S3 has only the parameters ${PARAMETERS.join(', ')}`);
  const region = parameters.get('region') ?? defaults.region ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw new RangeError('the region is a name such as eu-central-1');
  const endpoint = parameters.get('endpoint') ?? defaults.endpoint;
  const url = urlOf(endpoint ?? `https://s3.${region}.amazonaws.com`);
  // Amazon's certificate does not cover the host name of a bucket with a dot.
  const usualStyle = endpoint === undefined && !bucket.includes('.') ? 'host' : 'path';
  const style = parameters.get('style') ?? usualStyle;
  if (style !== 'host' && style !== 'path') throw new RangeError('the style is host or path');
  const written = [`region=${region}`];
  if (endpoint !== undefined) written.push(`endpoint=${url}`);
  if (style !== usualStyle) written.push(`style=${style}`);
  return {
    bucketUrl: style === 'path' ? `${url}/${bucket}/` : `${url.replace('//', `//${bucket}.`)}/`,
    prefix: path && `${path}/`,
    region,
    text: `s3://${bucket}${path && `/${path}`}?${written.join('&')}`,
  };
}

function urlOf(endpoint: string): string {
  if (!/^https?:\/\/[^@?#]+$/.test(endpoint) || !URL.canParse(endpoint))
    throw new RangeError('the endpoint is a URL such as https://s3.example.org, without a login');
  return new URL(endpoint).href.replace(/\/$/, '');
}
