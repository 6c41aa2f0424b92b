/**
 * Power loss of a real file system: ext4 on a loop device is shut down without flushing its journal, and mounted again.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { MountedFolder, problemOf } from './machine.ts'
import { assertPromises } from './promises.ts'
import { notRun, type Part, passed } from './verdict.ts'
import { type Acknowledged, NOTHING_ACKNOWLEDGED, WriterProcess } from './writer-process.ts'

const IMAGE_BYTES = 128 * 1_048_576
const LOSSES = 16

export const POWER_LOSS_PARTS: readonly Part[] = [
  {
    name: `power loss, ${LOSSES} times, half of them with the journal: ext4 on a loop device is shut down while it is written to`,
    async run() {
      const problem = problemOf('python3', ['-c', 'import fcntl'])
      if (problem !== null) return notRun(problem)
      const made = await MountedFolder.ext4(IMAGE_BYTES)
      if (typeof made === 'string') return notRun(made)
      await using folder = made
      let promised = NOTHING_ACKNOWLEDGED
      let acknowledgedLate = 0
      for (let loss = 1; loss <= LOSSES; loss++) {
        const { found, late } = await loseOnce(folder, promised, loss * 19, loss % 2 === 0)
        promised = found
        acknowledgedLate += late
      }
      return passed(
        `${promised.index} entries kept; ${acknowledgedLate} acknowledged after the power loss do not count`,
      )
    },
  },
]

interface Loss {
  /** What the log has afterwards. */
  readonly found: Acknowledged
  /** Entries that were acknowledged while or after power was lost. */
  readonly late: number
}

async function loseOnce(
  folder: MountedFolder,
  before: Acknowledged,
  afterMs: number,
  hasJournal: boolean,
): Promise<Loss> {
  const dir = join(folder.path, 'log')
  const writer = new WriterProcess({ dir, before, hasJournal })
  let lostAtNs = 0
  try {
    await writer.waitForEntries(30)
    await sleep(afterMs)
    lostAtNs = folder.losePower()
    await writer.waitForEnd()
  } finally {
    await writer.kill()
  }
  throwIf(folder.unmount())
  throwIf(folder.mount())
  const promised = writer.acknowledgedBefore(lostAtNs)
  return { found: await assertPromises(dir, promised), late: writer.acknowledged.index - promised.index }
}

function throwIf(problem: string | null): void {
  if (problem !== null) throw new Error(problem)
}
