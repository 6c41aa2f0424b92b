/** Checks the free space before files are opened: on a full disk, writing to a mapped file would kill the process. */
import { existsSync } from 'node:fs'
import { rm, statfs } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { availableBytes, BALLAST_FILE_NAMES, LogError, lacksSpace } from '@millrace/log-store'
import { StartError } from '../../base/support/start-error.ts'
import { formatSize } from '../../base/text/quantity.ts'

/** Free space that a node needs to open its stores, even if it accepts no appends then. */
const START_FREE_BYTES_MIN: number = 4 * 1_048_576

/**
 * Size of the ballast file, which is freed when the disk quota is exhausted so that writes in flight and a restart
 * succeed.
 */
export const BALLAST_BYTES: number = 2 * START_FREE_BYTES_MIN

/** Runs `open`. If the disk is full, deletes the ballast files and tries once more. */
export async function withBallast<T>(dataDir: string, open: () => Promise<T>): Promise<T> {
  try {
    return await open()
  } catch (error) {
    const isFull = error instanceof StartError ? error.code === 'DISK_FULL' : lacksSpace(causeOf(error))
    const files = BALLAST_FILE_NAMES.map(name => join(dataDir, 'log', name)).filter(existsSync)
    if (!isFull || files.length === 0) throw error
    for (const file of files) await rm(file)
    return await open()
  }
}

function causeOf(error: unknown): unknown {
  return error instanceof LogError ? error.cause : error
}

/**
 * @param dataDir may be missing; then the nearest existing parent folder is checked
 * @throws StartError DISK_FULL naming the free and the required space
 */
export async function checkFreeSpace(dataDir: string, freeBytesMin: number = START_FREE_BYTES_MIN): Promise<void> {
  let path = resolve(dataDir)
  while (!existsSync(path)) path = dirname(path)
  const free = availableBytes(await statfs(path))
  if (free >= freeBytesMin) return
  throw new StartError(
    'DISK_FULL',
    `data folder ${dataDir}: the disk is full, ${formatSize(free)} are free and a node needs ${formatSize(freeBytesMin)} to start`,
  )
}
