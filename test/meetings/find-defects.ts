/**
 * `pnpm test meeting-defects`: runs the row of each planted defect on nodes that start from the sources. It must pass without
 * the defect, and a cell must fail with it. Ends with `N passed, N failed`.
 */
import { type ChaosRun, type Findings, printVerdicts } from '../../packages/testkit/src/chaos/index.ts'
import { scriptArguments } from '../script-arguments.ts'
import { MEETING_DEFECTS, type MeetingDefect } from './defects.ts'
import { meet, violationsIn } from './meeting.ts'
import { TABLE } from './table.ts'

const { NODE_OPTIONS = '' } = process.env

async function find({ name, row }: MeetingDefect): Promise<Findings> {
  process.env.NODE_OPTIONS = NODE_OPTIONS
  const anyway = violationsIn(await meet(TABLE[row]!))
  if (anyway.length > 0) return { violations: ['the row fails without the defect too', ...anyway] }
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} --import=${new URL('plant.ts', import.meta.url)}`
  process.env.PLANTED_DEFECT = name
  const found = violationsIn(await meet(TABLE[row]!))
  return { violations: found.length > 0 ? [] : [`"${row}" passes with the defect`], details: found.slice(0, 3) }
}

const chosen = MEETING_DEFECTS.filter(({ name }) => scriptArguments.length === 0 || scriptArguments.includes(name))
process.exitCode = await printVerdicts(chosen.map((defect): ChaosRun => [defect.name, () => find(defect)]))
