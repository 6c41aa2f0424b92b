import { expect, onTestFinished, test, vi } from 'vitest'

test('records that were just dropped are not taken for ones without a reason', async () => {
  // The module of calls looks at the address of the page when it is loaded.
  vi.stubGlobal('location', { pathname: '/' })
  onTestFinished(() => void vi.unstubAllGlobals())
  const { reasonsOf } = await import('./list-parked.ts')
  const reasons = [{ error: 'HTTP 503', records: 107 }]
  const page = { records: [], reasons, more: true } as never
  expect(await reasonsOf(page, 188, async () => [])).toEqual(reasons)
  expect(await reasonsOf(page, 188, async () => [{} as never])).toEqual([...reasons, { error: '', records: 81 }])
})

test('a search for a retry or drop fails if a partition does not answer, and one for display does not', async () => {
  vi.stubGlobal('location', { pathname: '/' })
  vi.stubGlobal('sessionStorage', { getItem: () => null })
  vi.stubGlobal('document', new EventTarget())
  const records = [{ partition: 1, record: { error: '', offset: '0' } }]
  vi.stubGlobal('fetch', async () => Response.json({ records, more: false, nodesMissing: [2] }))
  onTestFinished(() => void vi.unstubAllGlobals())
  const { listWithoutReason } = await import('./list-parked.ts')
  const name = { topic: 'orders', group: 'billing' }
  expect(await listWithoutReason(name, 10, {})).toEqual(records)
  await expect(listWithoutReason(name, 10, { needsAll: true })).rejects.toThrow('a partition on node 2 does not answer')
})
