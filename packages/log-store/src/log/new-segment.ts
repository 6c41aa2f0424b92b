/**
 * Creates segment files: header and first round are written under a temporary name, made durable, and then renamed.
 * After a crash, either all of it exists or nothing.
 */
import { type DiskFile, removeIfExists } from '../disk/disk.ts'
import type { FlushTask } from '../resources/flush-scheduler.ts'
import type { StoreContext } from './store-context.ts'

export interface NewSegment {
  readonly folder: string
  readonly path: string
  /** The whole content of the new segment file. */
  readonly buffers: readonly Uint8Array[]
}

/** @returns whether the segment exists and is durable; if not, the store is halted or closing */
export async function createSegmentFile(context: StoreContext, task: FlushTask, segment: NewSegment): Promise<boolean> {
  const { faults, disk } = context
  const { folder, path } = segment
  if (!(await writeTemporary(context, task, segment))) return false
  if (!(await faults.retryOutOfSpace(task, path, () => disk.rename(temporaryPath(path), path)))) return false
  return faults.sync(folder, () => disk.syncFolder(folder))
}

async function writeTemporary({ faults, disk }: StoreContext, task: FlushTask, segment: NewSegment): Promise<boolean> {
  const path = temporaryPath(segment.path)
  let file: DiskFile | null = null
  const write = async (): Promise<void> => {
    await file?.close()
    file = null
    await removeIfExists(disk, path)
    file = await disk.open(path, 'create')
    await file.writev(segment.buffers, 0)
  }
  const written = await faults.retryOutOfSpace(task, path, write)
  const temporaryFile = file as DiskFile | null
  if (temporaryFile === null) return false
  const isDurable = written && (await faults.sync(path, () => temporaryFile.datasync()))
  await temporaryFile.close()
  return isDurable
}

function temporaryPath(path: string): string {
  return `${path}.new`
}
