/** A durable broker where files behave as Node and libuv describe it for Windows. This is an imitation, on Linux. */
import { closeSync, openSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { verifyDataFolder } from '@millrace/log-store/offline'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { readIfExists, writeDurably } from '../base/support/durable-file.ts'
import { startBroker } from '../node/start-broker.ts'
import { createBackup } from '../offline/backup/create/create-backup.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'

const windows = await vi.hoisted(async () => {
  const { existsSync, readdirSync, readlinkSync } = await import('node:fs')
  const openPaths = (): string[] =>
    readdirSync('/proc/self/fd')
      .map(fd => `/proc/self/fd/${fd}`)
      .flatMap(link => (existsSync(link) ? [readlinkSync(link)] : []))
  return {
    openPaths,
    refusedRenames: 0,
    error: (code: string): Error => Object.assign(new Error(code), { code }),
  }
})

vi.mock('node:fs', async importOriginal => {
  const real = await importOriginal<typeof import('node:fs')>()
  type Done = (error: Error | null) => void
  return {
    ...real,
    fsync: (fd: number, done: Done) =>
      real.fstatSync(fd).isDirectory() ? done(windows.error('EPERM')) : real.fsync(fd, done),
    rename(from: string, to: string, done: Done) {
      if (!windows.openPaths().some(path => path === to || path.startsWith(`${from}/`)))
        return real.rename(from, to, done)
      windows.refusedRenames++
      done(windows.error('EPERM'))
    },
  }
})

vi.mock('node:fs/promises', async importOriginal => {
  const real = await importOriginal<typeof import('node:fs/promises')>()
  const UV_FS_O_EXLOCK = 0x1000_0000
  return {
    ...real,
    async open(path: string, flags: string | number, mode?: number) {
      const isExclusive = typeof flags === 'number' && (flags & UV_FS_O_EXLOCK) !== 0
      if (isExclusive && windows.openPaths().includes(path)) throw windows.error('EBUSY')
      const file = await real.open(path, flags, mode)
      if ((await file.stat()).isDirectory()) file.sync = () => Promise.reject(windows.error('EPERM'))
      return file
    },
  }
})

const { platform } = process
const topics = { orders: { partitions: 1 }, old: { partitions: 1 } }

describe.runIf(platform === 'linux')('as on Windows', () => {
  beforeEach(() => void Object.defineProperty(process, 'platform', { value: 'win32' }))
  afterEach(() => void Object.defineProperty(process, 'platform', { value: platform }))

  test('a broker stores, deletes a topic, is backed up, keeps others out, and starts again', {
    tags: ['slow'],
  }, async () => {
    const dataDir = join(temporaryFolder(), 'data')
    {
      await using broker = await startBroker({ dataDir, topics })
      await fetch(`${broker.url}/v1/topics/orders/records`, { method: 'POST', body: Buffer.from('kept') })
      await fetch(`${broker.url}/v1/topics/old`, { method: 'DELETE' })
      await expect.poll(() => readdirSync(join(dataDir, 'log/trash')).join()).toContain('group-')
      await createBackup({ urls: [broker.url], out: join(temporaryFolder(), 'backup') })
      await expect(startBroker({ dataDir })).rejects.toMatchObject({ code: 'FOLDER_IN_USE' })
      await expect(verifyDataFolder(dataDir)).rejects.toMatchObject({ code: 'FOLDER_IN_USE' })
      expect(readdirSync(dataDir).filter(name => name.startsWith('lock'))).toEqual(['lock'])
    }
    expect(await verifyDataFolder(dataDir)).toMatchObject({ damage: [] })
    // After a kill, another process has got the id of the owner.
    writeFileSync(join(dataDir, 'owner'), JSON.stringify({ pid: process.ppid, bootId: '', startTicks: '' }))
    await using again = await startBroker({ dataDir })
    expect(await (await fetch(`${again.url}/v1/topics/orders/records?from=earliest`)).text()).toContain('kept')
  })

  test('a file is replaced as soon as nobody has it open', async () => {
    const folder = temporaryFolder()
    const scanner = openSync(join(folder, 'note'), 'w')
    windows.refusedRenames = 0
    const written = writeDurably(folder, 'note', 'new')
    await expect.poll(() => windows.refusedRenames).toBeGreaterThan(0)
    closeSync(scanner)
    await written
    expect(await readIfExists(join(folder, 'note'))).toBe('new')
  })
})
