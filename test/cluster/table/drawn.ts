/** Runs programs on one cluster while drawn events follow each other, seconds apart. No questions are asked. */
import { setTimeout as sleep } from 'node:timers/promises'
import { currentWorld, type RandomStream } from '../../../packages/testkit/src/world/index.ts'
import { startCluster } from '../../end-to-end/base/testkit.ts'
import { type ProgramName, programsOf } from './cells.ts'
import { CLUSTER, Meeting, violationsIn } from './meeting.ts'
import { TABLE } from './table.ts'

export interface Draw {
  readonly random: RandomStream
  readonly programs: readonly ProgramName[]
  readonly events: number
  /** Multiplies the work of the workloads. */
  readonly load: number
  /** Gets each event as it begins. */
  readonly report: (line: string) => void
}

const PAUSE_MS_MAX = 3_000

/** @returns what is wrong */
export async function meetDrawn({ random, programs, events, load, report }: Draw): Promise<string[]> {
  const rows = Object.entries(TABLE).filter(
    ([, row]) =>
      row.notDrawn === undefined &&
      (row.runsIn !== 'simulation' || currentWorld() !== undefined) &&
      programs.every(name => programsOf(row).includes(name)),
  )
  // Few kinds of events in a run repeat and meet each other more often.
  const kinds = random.shuffled(rows).slice(0, random.between(2, events))
  await using cluster = await startCluster(CLUSTER)
  await using meeting = await Meeting.start(cluster, programs, load)
  for (let count = 0; count < events; count++) {
    const [name, row] = random.pick(kinds)
    meeting.stage.victim = random.pick(cluster.nodes)
    report(`${name} (node ${meeting.stage.victim.node})`)
    await meeting.undergo(row, false)
    await sleep(random.int(PAUSE_MS_MAX))
  }
  return violationsIn(await meeting.judge())
}
