/** The address of an archive. Errors never repeat it, because a mistyped one may contain a secret. */
import { fileURLToPath } from 'node:url'
import { BackupError } from '../../backup/backup-error.ts'

export interface BucketAddress {
  readonly kind: 's3'
  readonly bucket: string
  /** Empty, or ends with `/`. */
  readonly prefix: string
}

export type StoreAddress = BucketAddress | { readonly kind: 'file'; readonly folder: string }

/** @throws BackupError INVALID_STORE */
export function parseStoreAddress(address: string): StoreAddress {
  const [, scheme, rest = ''] = /^(s3|file):\/\/(\P{Cc}*)$/iu.exec(address) ?? []
  if (scheme === undefined) throw invalid('must be s3://BUCKET/PREFIX or file:///FOLDER')
  // A secret key may contain slashes, so the `@` need not come before the first one.
  if (/^[^/]*@|^[^/]+:.*@|\?.*=/.test(rest))
    throw invalid('must not contain credentials or options: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead')
  return scheme.toLowerCase() === 's3' ? parseBucket(rest) : { kind: 'file', folder: parseFolder(rest) }
}

/** The prefix is taken literally, as by AWS's command: `%20` is three characters. */
function parseBucket(rest: string): BucketAddress {
  const [bucket = '', ...parts] = rest.replace(/\/+$/, '').split('/')
  if (!/^[a-z0-9][\w.-]*$/i.test(bucket))
    throw invalid('must begin with the name of a bucket, as in s3://BUCKET/PREFIX; a server goes in AWS_ENDPOINT_URL')
  if (!rest.isWellFormed() || parts.some(part => /^\.{0,2}$/.test(part)))
    throw invalid('must have a prefix of valid text without "//", "." or ".." as a part')
  return { kind: 's3', bucket, prefix: parts.map(part => `${part}/`).join('') }
}

function parseFolder(rest: string): string {
  if (!/^(\/|localhost\/|\.\.?(\/|$))/.test(rest))
    throw invalid('must be file:///FOLDER with three slashes, or file://./FOLDER for a relative path')
  try {
    if (rest.startsWith('.')) return decodeURIComponent(rest)
    return fileURLToPath(`file://${rest.replace(/[?#]/g, encodeURIComponent)}`)
  } catch {
    throw invalid('is not a valid file URL: write a percent sign as %25')
  }
}

function invalid(problem: string): BackupError {
  return new BackupError('INVALID_STORE', `the address of an archive ${problem}`)
}
