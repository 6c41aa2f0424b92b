/** Finds the URL and the region of a bucket in the `AWS_` variables. */
import { BackupError } from '../../backup/backup-error.ts'
import type { BucketAddress } from './store-address.ts'

export interface BucketLocation {
  /** The URL of the bucket, without a final slash. */
  readonly url: string
  readonly region: string
  /** Empty, or ends with `/`. */
  readonly prefix: string
}

export const REGION_NAME: RegExp = /^[\w-]{1,40}$/

/** @throws BackupError INVALID_STORE */
export function bucketLocation({ bucket, prefix }: BucketAddress, env: NodeJS.ProcessEnv): BucketLocation {
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || 'us-east-1'
  if (!REGION_NAME.test(region))
    throw new BackupError('INVALID_STORE', 'AWS_REGION or AWS_DEFAULT_REGION must be a region, such as eu-west-1')
  const variable = env.AWS_ENDPOINT_URL_S3 ? 'AWS_ENDPOINT_URL_S3' : 'AWS_ENDPOINT_URL'
  const endpoint = env[variable]
  if (endpoint) return { url: `${parseEndpoint(variable, endpoint)}/${bucket}`, region, prefix }
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  // AWS's wildcard certificate covers only one label, so a name with dots must go into the path.
  const url = /^[a-z0-9-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`
  return { url, region, prefix }
}

function parseEndpoint(variable: string, text: string): string {
  const url = URL.parse(text)
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new BackupError('INVALID_STORE', `${variable} must be a URL, such as https://s3.example.com`)
  if (text.includes('@') || url.search !== '' || url.hash !== '') {
    const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead'
    throw new BackupError('INVALID_STORE', `${variable} must not contain credentials or options: ${advice}`)
  }
  return url.origin + url.pathname.replace(/\/+$/, '')
}
