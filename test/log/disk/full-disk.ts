/** A file system of a few megabytes fills up: appends stop at the reserve, or wait for space, and no entry is lost. */
import { rm, statfs, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { MountedFolder } from './machine.ts'
import { assertPromises } from './promises.ts'
import { failed, notRun, type Part, passed, type Verdict } from './verdict.ts'
import { type Acknowledged, NOTHING_ACKNOWLEDGED, WriterProcess } from './writer-process.ts'

const MIB = 1_048_576

async function onSmallDisk(run: (dir: string, ballast: string) => Promise<Verdict>): Promise<Verdict> {
  const disk = await MountedFolder.tmpfs(8 * MIB)
  if (typeof disk === 'string') return notRun(disk)
  await using folder = disk
  const ballast = join(folder.path, 'ballast')
  await writeFile(ballast, new Uint8Array(4 * MIB))
  return await run(join(folder.path, 'log'), ballast)
}

const RESERVE_BYTES = 2.5 * MIB
/**
 * Bytes of the reserve that may still be written: by the current turn of the writer, and to files other than the log.
 */
const OVERRUN_BYTES = 0.25 * MIB

/** Appends are refused below the reserve, however fast they come, and accepted again once there is space. */
const reserve: Part = {
  name: 'full disk: appends stop at the reserve and continue when there is space',
  run: () =>
    onSmallDisk(async (dir, ballast) => {
      const writer = new WriterProcess({ dir, before: NOTHING_ACKNOWLEDGED, diskReserveBytes: RESERVE_BYTES })
      try {
        await writer.waitForLine('refuses')
        const { bavail, bsize } = await statfs(dir)
        const free = bavail * bsize
        if (free < RESERVE_BYTES - OVERRUN_BYTES) return failed(`${free} bytes of the reserve are left`)
        await rm(ballast)
        await writer.waitForLine('accepts')
        await writer.waitForEntries(50)
        if (writer.lines.some(line => /^(problem|fatal)/.test(line))) return failed(writer.lines.join('\n'))
      } finally {
        await writer.kill()
      }
      const { index } = await assertPromises(dir, writer.acknowledged)
      return passed(`${index} entries kept`)
    }),
}

/** Without a reserve, writes fail with ENOSPC and wait for space, even after a kill and a restart on the full disk. */
const noSpace: Part = {
  name: 'full disk: writes wait after ENOSPC, also in a process that starts on the full disk',
  run: () =>
    onSmallDisk(async (dir, ballast) => {
      const promised = await stopOnFullDisk(dir)
      await restartOnFullDisk(dir, ballast, promised)
      return passed('no acknowledged entry lost')
    }),
}

async function stopOnFullDisk(dir: string): Promise<Acknowledged> {
  const writer = new WriterProcess({ dir, before: NOTHING_ACKNOWLEDGED })
  try {
    await writer.waitForLine('problem the disk is full')
  } finally {
    await writer.kill()
  }
  return writer.acknowledged
}

async function restartOnFullDisk(dir: string, ballast: string, before: Acknowledged): Promise<void> {
  const writer = new WriterProcess({ dir, before })
  try {
    await writer.waitForLine('problem the disk is full')
    await rm(ballast)
    await writer.waitForLine('open')
    await writer.waitForEntries(50)
    const fatal = writer.lines.find(line => line.startsWith('fatal'))
    if (fatal !== undefined) throw new Error(fatal)
  } finally {
    await writer.kill()
  }
  await assertPromises(dir, writer.acknowledged)
}

export const FULL_DISK_PARTS: readonly Part[] = [reserve, noSpace]
