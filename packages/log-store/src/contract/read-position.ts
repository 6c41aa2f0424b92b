import { positionAfter } from './frame-sequence.ts'
import { LogDamaged } from './log-error.ts'
import type { LogPosition } from './log-position.ts'
import type { GroupLog } from './log-store.ts'

/**
 * Reads the log position after an entry. The position is also known for the log's base and for the last entry of a hole.
 *
 * @throws LogDamaged for any other entry of a hole; the errors of {@link GroupLog.read}
 */
export async function readPosition(log: GroupLog, index: number): Promise<LogPosition> {
  if (index === log.base.index) return log.base
  try {
    const [frame] = await log.read(index, index + 1, 1)
    return positionAfter(frame!)
  } catch (error) {
    if (error instanceof LogDamaged && error.hole.last.index === index) return error.hole.last
    throw error
  }
}
