import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { openStore } from './open-store.ts'
import { bucketLocation } from './s3-location.ts'
import { parseStoreAddress } from './store-address.ts'

const KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'hidden' }

test.for<[string, NodeJS.ProcessEnv, RegExp]>([
  ['/folder', {}, /must be s3:\/\/BUCKET\/PREFIX or file/],
  ['https://id:hidden@example.com/bucket', {}, /must be s3:/],
  ['s3://id:hidden@bucket/prefix', {}, /must not contain credentials/],
  ['s3://id:hidden/more@bucket/prefix', {}, /must not contain credentials/],
  ['s3://bucket/prefix?secret=hidden', {}, /must not contain credentials/],
  ['s3://', {}, /name of a bucket/],
  ['s3://localhost:9000/bucket', {}, /AWS_ENDPOINT_URL/],
  ['s3://bucket/a/../b', {}, /prefix/],
  ['file://folder/archive', {}, /three slashes/],
  ['file:///100%', {}, /%25/],
  ['s3://bucket', { AWS_ENDPOINT_URL: 'localhost:9000' }, /AWS_ENDPOINT_URL must be a URL/],
  ['s3://bucket', { AWS_ENDPOINT_URL_S3: 'http://id:hidden@localhost' }, /_S3 must not contain credentials/],
  ['s3://bucket', { AWS_REGION: 'eu west' }, /must be a region/],
  ['s3://bucket', { AWS_ACCESS_KEY_ID: '' }, /without AWS_ACCESS_KEY_ID/],
  ['s3://bucket', { AWS_SECRET_ACCESS_KEY: '' }, /without AWS_SECRET_ACCESS_KEY/],
  ['s3://bucket', { AWS_SESSION_TOKEN: 'hidden\nhidden' }, /one line/],
])('%s with %j is invalid', async ([address, env, message]) => {
  const error = await openStore(address, { ...KEYS, ...env }).catch((error: unknown) => error)
  expect(error).toMatchObject({ code: 'INVALID_STORE', message: expect.stringMatching(message) })
  expect(inspect(error)).not.toContain('hidden')
})

test.for([
  ['s3://bucket', { bucket: 'bucket', prefix: '' }],
  ['s3://bucket/a%20b/c@d/', { bucket: 'bucket', prefix: 'a%20b/c@d/' }],
  ['file://./a%20b', { folder: './a b' }],
] as const)('%s is understood', ([address, parsed]) => {
  expect(parseStoreAddress(address)).toMatchObject(parsed)
})

test.for<[string, NodeJS.ProcessEnv, string]>([
  ['b', {}, 'https://b.s3.us-east-1.amazonaws.com'],
  ['b', { AWS_REGION: 'eu-west-1', AWS_DEFAULT_REGION: 'other' }, 'https://b.s3.eu-west-1.amazonaws.com'],
  ['a.b', { AWS_DEFAULT_REGION: 'cn-north-1' }, 'https://s3.cn-north-1.amazonaws.com.cn/a.b'],
  ['b', { AWS_ENDPOINT_URL_S3: 'http://one:9000/s3/', AWS_ENDPOINT_URL: 'http://two' }, 'http://one:9000/s3/b'],
])('the bucket %s with %j is at %s', ([bucket, env, url]) => {
  expect(bucketLocation({ kind: 's3', bucket, prefix: '' }, env).url).toBe(url)
})
