import { inspect } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openCredentials, type S3Credentials, type S3Keys } from './s3-credentials.ts'

function withProvider(provide: () => Promise<S3Keys>): Promise<S3Credentials> {
  return openCredentials({}, async () => ({ defaultProvider: () => provide }))
}

test('keys in the variables are trimmed, and the provider chain is not loaded', async () => {
  const load = vi.fn()
  const credentials = await openCredentials({ AWS_ACCESS_KEY_ID: 'id\n', AWS_SECRET_ACCESS_KEY: 'key\n' }, load)
  expect(await credentials.current()).toEqual({ accessKeyId: 'id', secretAccessKey: 'key' })
  expect(load).not.toHaveBeenCalled()
})

test('without keys and without the optional package, the error names both', async () => {
  const missing = Object.assign(new Error('missing'), { code: 'ERR_MODULE_NOT_FOUND' })
  await expect(openCredentials({}, () => Promise.reject(missing))).rejects.toMatchObject({
    code: 'INVALID_STORE',
    message: expect.stringMatching(/set AWS_ACCESS_KEY_ID .* install @aws-sdk\/credential-provider-node/),
  })
})

test('the error of a provider is not passed on', async () => {
  const error = await withProvider(() => Promise.reject(new Error('hidden'))).catch((error: unknown) => error)
  expect(error).toMatchObject({ code: 'INVALID_STORE', message: expect.stringMatching(/found no credentials/) })
  expect(inspect(error)).not.toContain('hidden')
})

test('provided keys are cached, survive a failed refresh while they are valid, and are then renewed', async () => {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const first = { accessKeyId: 'first', secretAccessKey: 'key', expiration: new Date(3_600_000) }
  const provide = vi.fn<() => Promise<S3Keys>>().mockResolvedValueOnce(first).mockRejectedValue(new Error('down'))
  const credentials = await withProvider(provide)
  expect(await credentials.current()).toBe(first)
  expect(provide).toHaveBeenCalledTimes(1)
  await vi.advanceTimersByTimeAsync(3_400_000)
  expect(await credentials.current()).toBe(first)
  expect(provide).toHaveBeenCalledTimes(2)
  await vi.advanceTimersByTimeAsync(200_000)
  expect(await credentials.current()).toBeUndefined()
  provide.mockResolvedValue({ accessKeyId: 'second', secretAccessKey: 'key' })
  expect(await credentials.current()).toMatchObject({ accessKeyId: 'second' })
})
