import { newKey } from '@millrace/test-provider'
import { expect, onTestFinished, test, vi } from 'vitest'
import { notesInMemory } from '../../core/storage/notes-file.ts'
import type { Published } from './fetch-keys.ts'
import { KeyCache } from './key-cache.ts'
import { type KeysOptions, ProviderKeys } from './provider-keys.ts'
import { signingKeysIn } from './signing-key.ts'

const issuer = 'https://login.example.com'
const HOUR_MS = 3_600_000
const TIMING = { pauseMs: 0, answerMs: HOUR_MS, retryMs: HOUR_MS, remindMs: HOUR_MS }

const published = (kid: string): Published => ({
  keys: signingKeysIn({ keys: [newKey('ES256', kid).jwk] }),
  origins: [],
})
const kidsOf = ({ keys }: ProviderKeys) => keys.map(({ jwk }) => jwk.kid)
const away = async (): Promise<Published> => Promise.reject(new Error('refused'))

function open(fetch: KeysOptions['fetch'], file = notesInMemory(''), options: Partial<KeysOptions> = {}) {
  const log = { info: vi.fn(), warn: vi.fn() }
  const kept = new KeyCache(file, log)
  const keys = new ProviderKeys({ issuer, renewMs: HOUR_MS, fetch, kept, log, timing: TIMING, ...options })
  onTestFinished(() => keys.close())
  return { keys, kept, log }
}

test('keys stay while the provider is away, and the log says once since when', async () => {
  const fetch = vi.fn(away).mockResolvedValueOnce(published('a'))
  const { keys, log } = open(fetch)
  await keys.started
  await keys.refresh()
  const { awaySinceMs } = keys
  await keys.refresh()
  expect([kidsOf(keys), keys.awaySinceMs]).toEqual([['a'], awaySinceMs])
  const awaySince = new Date(awaySinceMs!).toISOString()
  expect(log.warn.mock.calls).toEqual([
    [{ issuer, awaySince, reason: 'refused' }, expect.stringContaining('stay valid')],
  ])
  fetch.mockResolvedValueOnce(published('b'))
  await keys.refresh()
  expect([kidsOf(keys), keys.awaySinceMs]).toEqual([['b'], undefined])
  expect(log.info).toHaveBeenCalledWith({ issuer, awaySince }, 'the OpenID provider answers again')
})

test('all who ask during a fetch share one later fetch, since the running one may be older than their key', async () => {
  const first = Promise.withResolvers<Published>()
  const fetch = vi.fn(async () => published('new')).mockReturnValueOnce(first.promise)
  const { keys } = open(fetch)
  await vi.waitFor(() => expect(fetch).toHaveBeenCalled())
  const waiting = Array.from({ length: 100 }, () => keys.refresh())
  first.resolve(published('old'))
  await Promise.all(waiting)
  expect([kidsOf(keys), fetch.mock.calls.length]).toEqual([['new'], 2])
})

test('no fetch begins during the pause, and closing ends the wait', async () => {
  const fetch = vi.fn(async () => published('a'))
  const { keys } = open(fetch, undefined, { timing: { ...TIMING, pauseMs: HOUR_MS } })
  await keys.started
  const waiting = keys.refresh()
  await new Promise(resolve => setImmediate(resolve))
  keys.close()
  await waiting
  expect(fetch).toHaveBeenCalledOnce()
})

test('keys are renewed without a caller, also after a fetch that hung', async () => {
  const hang = (signal: AbortSignal) => new Promise<Published>((_, reject) => signal.addEventListener('abort', reject))
  const fetch = vi.fn<KeysOptions['fetch']>(async () => published('b'))
  fetch.mockResolvedValueOnce(published('a')).mockImplementationOnce(hang)
  const { keys, log } = open(fetch, undefined, { renewMs: 1, timing: { ...TIMING, answerMs: 1 } })
  await expect.poll(() => kidsOf(keys)).toEqual(['b'])
  expect(log.warn).toHaveBeenCalledOnce()
})

test('after a restart the kept keys count, but only once the provider has failed to answer', async () => {
  const file = notesInMemory('')
  const before = open(async () => published('a'), file)
  await before.keys.started
  await before.kept.settled()
  const answer = Promise.withResolvers<Published>()
  const { keys, kept } = open(() => answer.promise, file)
  await kept.settled()
  expect(kidsOf(keys)).toEqual([])
  answer.reject(new Error('refused'))
  await keys.started
  expect(keys.keys.map(key => key.fingerprint)).toEqual(before.keys.keys.map(key => key.fingerprint))
  const other = open(away, file, { issuer: 'https://other.example.com' })
  await other.keys.started
  expect(kidsOf(other.keys)).toEqual([])
})

test.each(['{"', 'null', JSON.stringify({ [issuer]: 7 })])('a file with %s is reported and left aside', async text => {
  const { keys, log } = open(away, notesInMemory(text))
  await keys.started
  expect(kidsOf(keys)).toEqual([])
  expect(log.warn).toHaveBeenCalledWith(expect.anything(), expect.stringContaining('the cached keys'))
})

test('keys count although the disk is full, and are written later', async () => {
  const file = notesInMemory('')
  vi.spyOn(file, 'save').mockRejectedValueOnce(new Error('ENOSPC'))
  const answer = published('a')
  const { keys, kept, log } = open(async () => answer, file)
  await keys.started
  await kept.settled()
  expect([kidsOf(keys), log.warn.mock.calls.length, await file.load()]).toEqual([['a'], 1, ''])
  await keys.refresh()
  await kept.settled()
  expect(await file.load()).toContain('"kid":"a"')
})
