/** Shows the progress that a handler has reported for a record. */
import type { VNode } from 'preact'
import { visible } from '../base/bytes.ts'
import { duration } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import type { Answer } from '../base/wire.ts'

type Reported = Answer<'GroupService', 'listOpenRecords'>['records'][number]['report']

export function Report({ report }: { readonly report: Reported }): VNode | null {
  if (report === undefined) return null
  const percent = report.percent === undefined ? undefined : Number(report.percent)
  const parts = [percent === undefined ? '' : `${Math.floor(percent)}%`, visible(report.note)].filter(Boolean)
  if (parts.length === 0) return null
  return (
    <span class="report">
      {parts.join(', ')} <span class="soft">({duration(Math.max(0, nowMs() - Number(report.time)))} ago)</span>
      {percent !== undefined && <progress aria-label="Progress" value={percent} max={100} />}
    </span>
  )
}
