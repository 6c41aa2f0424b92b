/**
 * `pnpm test meeting-defects`: runs the row of each planted defect on nodes that start from the sources. It must pass without
 * the defect, and a cell must fail with it. Ends with `N passed, N failed`.
 */
import { type ChaosRun, type Findings, printVerdicts } from '../../packages/testkit/src/chaos/index.ts'
import { detect } from '../defects/detect.ts'
import { scriptArguments } from '../script-arguments.ts'
import { MEETING_DEFECTS, type MeetingDefect } from './defects.ts'
import { meet, violationsIn } from './meeting.ts'
import { TABLE } from './table.ts'

const { NODE_OPTIONS = '' } = process.env

async function find(defect: MeetingDefect): Promise<Findings> {
  process.env.NODE_OPTIONS = NODE_OPTIONS
  const anyway = violationsIn(await meet(TABLE[defect.row]!))
  if (anyway.length > 0) return { violations: ['the row fails without the defect too', ...anyway] }
  const finding = await detect(defect, async env => {
    Object.assign(process.env, env)
    return violationsIn(await meet(TABLE[defect.row]!))[0]
  })
  return { violations: [], details: [finding] }
}

const chosen = MEETING_DEFECTS.filter(({ name }) => scriptArguments.length === 0 || scriptArguments.includes(name))
process.exitCode = await printVerdicts(chosen.map((defect): ChaosRun => [defect.name, () => find(defect)]))
