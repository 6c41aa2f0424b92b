/** Charts a consumer group's backlog over the last hours, and marks when workers joined or left. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { count } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { Chart, type Mark, type Point } from '../parts/chart.tsx'
import { useHistory, useTail } from '../parts/history.ts'
import { fittingSpan, HOUR_MS, SPANS, type Span } from '../parts/scale.ts'
import type { GroupName } from './group-name.ts'
import { type GroupNumbers, lagOf } from './group-state.ts'

interface GroupChartProps {
  readonly name: GroupName
  readonly numbers: GroupNumbers
  readonly atMs: number
}

/** The nodes keep this much history in fine steps. */
const FINE_HOURS = 3

export function GroupChart({ name: { topic, group }, numbers, atMs }: GroupChartProps): VNode {
  const [chosen, choose] = useState<Span>()
  const names = ['open', 'parked', 'members'].map(part => `group/${topic}/${group}/${part}`)
  const history = useHistory(names, Math.max(FINE_HOURS, (chosen?.ms ?? 0) / HOUR_MS))
  const isWhole = numbers.missing === 0
  const lag = isWhole ? lagOf(numbers) : undefined
  const area = useTail(history?.get(names[0]!), lag, atMs)
  const line = useTail(history?.get(names[1]!), isWhole ? numbers.parked : undefined, atMs)
  const span = chosen ?? fittingSpan([area], nowMs(), FINE_HOURS)
  return (
    <section class="sheet" aria-label="Records not done">
      <div class="head">
        <h2>Records not done</h2>
        <span class="key soft">
          <span>
            <i />
            lag
          </span>
          <span>
            <i class="bad" />
            parked
          </span>
        </span>
        <span class="end inline">
          <select
            aria-label="Time shown"
            value={span.name}
            onChange={event => choose(SPANS[event.currentTarget.selectedIndex])}
          >
            {SPANS.map(({ name }) => (
              <option key={name} value={name}>
                Last {name}
              </option>
            ))}
          </select>
        </span>
      </div>
      <Chart
        label={
          lag === undefined
            ? 'The lag is unknown now.'
            : `The lag is ${count(lag)} now, including ${count(numbers.parked)} parked.`
        }
        span={span}
        area={area}
        line={line}
        marks={membershipMarks(history?.get(names[2]!) ?? [])}
      />
    </section>
  )
}

/** Returns a chart mark for each change in the number of workers. */
function membershipMarks(members: readonly Point[]): Mark[] {
  return members.flatMap(({ timeMs, value }, i) => {
    const change = value - (members[i - 1]?.value ?? Number.NaN)
    if (Number.isNaN(change) || change === 0) return []
    return [{ timeMs, text: change > 0 ? `${change} joined` : `${-change} gone` }]
  })
}
