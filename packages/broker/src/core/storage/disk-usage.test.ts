import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { DiskUsage } from './disk-usage.ts'

test('measures the files below a folder, and 0 for a missing one', async () => {
  const folder = temporaryFolder()
  mkdirSync(join(folder, 'a'))
  writeFileSync(join(folder, 'a', 'file'), Buffer.alloc(100_000, 1))
  const usage = new DiskUsage(folder)
  const bytes = await usage.bytes()
  expect(bytes).toBeGreaterThanOrEqual(100_000)
  expect(bytes).toBeLessThan(200_000)
  expect(await new DiskUsage(join(folder, 'nowhere')).bytes()).toBe(0)
})

test('the first result after a long time includes all changes', async () => {
  const folder = temporaryFolder()
  const usage = new DiskUsage(folder)
  expect(await usage.bytes()).toBe(0)
  writeFileSync(join(folder, 'file'), Buffer.alloc(100_000, 1))
  const nowMs = performance.now()
  const now = vi.spyOn(performance, 'now').mockReturnValue(nowMs + 60_000)
  expect(await usage.bytes()).toBeGreaterThanOrEqual(100_000)
  now.mockRestore()
})
