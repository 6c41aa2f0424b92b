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
