/** The dialog that seeks a consumer group, with a preview of the effect. */

import type { VNode } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { pathOf, route } from '../base/call.ts'
import { parseTime, TIME_FORMS } from '../base/parse-time.ts'
import { counted } from '../base/quantities.ts'
import { clock, iso, nowMs, showsUtc } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { FormDialog } from '../parts/dialog.tsx'
import { Field, Freshness } from '../parts/sheet.tsx'
import { type Warned, Warnings } from '../parts/warnings.tsx'
import type { GroupName } from './group-name.ts'

interface Sought extends Warned {
  readonly partitions: readonly {
    readonly from: number
    readonly to: number
    readonly kept?: number
    readonly skipped?: number
  }[]
}

interface MoveDialogProps {
  readonly name: GroupName
  readonly hasKafka: boolean
  readonly missing: string | undefined
  readonly onClose: () => void
}

export function MoveDialog({ name: { topic, group }, hasKafka, missing, onClose }: MoveDialogProps): VNode {
  const [where, setWhere] = useState('earliest')
  const [time, setTime] = useState('1h')
  // Memoised, because a relative time such as `1h` would change on every render.
  const timeMs = useMemo(() => parseTime(time, { nowMs: nowMs(), utc: showsUtc() })?.fromMs, [time])
  const to = where !== 'time' ? where : timeMs === undefined ? undefined : iso(timeMs)
  const path = `topics/${pathOf(topic)}/groups/${pathOf(group)}/seek`
  const polled = usePoll(
    signal =>
      to === undefined || missing !== undefined
        ? Promise.resolve(undefined)
        : route<Sought>('POST', path, { to, dryRun: true }, signal),
    `${to} ${missing}`,
    0,
  )
  return (
    <FormDialog
      title={`Move ${group}`}
      action="Move"
      missing={missing ?? (to === undefined ? 'the time cannot be read' : undefined)}
      command={['groups', 'seek', topic, group, '--to', to ?? '…']}
      onSubmit={() => route('POST', path, { to })}
      onClose={onClose}
    >
      <label>
        Continue
        <select value={where} onChange={event => setWhere(event.currentTarget.value)}>
          <option value="earliest">at the first record that is there</option>
          <option value="latest">after the last record</option>
          <option value="time">at a time</option>
        </select>
      </label>
      {where === 'time' && (
        <Field
          label="Time"
          value={time}
          onInput={setTime}
          hint={`${timeMs === undefined ? '' : `That is ${clock(timeMs)}. `}Write ${TIME_FORMS}.`}
        />
      )}
      <Freshness {...polled} data={polled.data ?? null} />
      {polled.data !== undefined && <p>{consequence(polled.data)}</p>}
      <Warnings texts={polled.data?.warnings} />
      {hasKafka && (
        <p class="warn">Stop the Kafka consumers of this group first, or their next commit undoes the move.</p>
      )}
      <p class="soft">
        Records that workers have now are taken from them. Parked records before that position stay parked.
      </p>
    </FormDialog>
  )
}

function consequence({ partitions }: Sought): string {
  const sum = (read: (partition: Sought['partitions'][number]) => number): number =>
    partitions.reduce((total, partition) => total + Math.max(0, read(partition)), 0)
  const again = sum(({ from, to }) => from - to)
  const skipped = sum(partition => partition.skipped ?? 0)
  const kept = sum(partition => partition.kept ?? 0)
  const parts = [
    ...(again > 0 ? [`${counted(again, 'record')} ${again === 1 ? 'is' : 'are'} handled again`] : []),
    ...(skipped > 0 ? [`${counted(skipped, 'record')} ${skipped === 1 ? 'is' : 'are'} left out`] : []),
    ...(kept > 0
      ? [`${counted(kept, 'unfinished record')} before that position ${kept === 1 ? 'stays' : 'stay'}`]
      : []),
  ]
  return parts.length === 0 ? 'The group is there already.' : `${parts.join(', and ')}.`
}
