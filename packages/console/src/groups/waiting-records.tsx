/** Lists failed or postponed records that wait for redelivery, with buttons to retry them now. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { visible } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted, duration } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import type { Answer } from '../base/wire.ts'
import { ActionButton, Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import { nameOf } from '../records/record-text.ts'
import type { GroupName } from './group-name.ts'
import { keyText } from './key-text.ts'

const COLUMNS = [
  { title: 'Record' },
  { title: 'Key', isMinor: true },
  { title: 'Reason' },
  { title: 'Attempts', isNumber: true, isMinor: true },
  { title: 'Again', isNumber: true },
  ACTIONS,
]

type Waiting = Answer<'GroupService', 'listOpenRecords'>['records'][number]

interface WaitingRecordsProps {
  readonly name: GroupName
  readonly waiting: number
  readonly missing: Missing
  readonly onRetried: () => void
}

const POLL_MS = 5_000
const SHOWN = 5
const SHOWN_MAX = 100

export function WaitingRecords({ name, waiting, missing, onRetried }: WaitingRecordsProps): VNode {
  const { topic, group } = name
  const request = { ...name, state: 'OPEN_RECORD_STATE_WAITING', size: SHOWN_MAX }
  const polled = usePoll(
    signal => call('GroupService', 'listOpenRecords', request, signal),
    `${topic}/${group}`,
    POLL_MS,
  )
  const [isOpen, setOpen] = useState(false)
  const [isAsking, setAsking] = useState(false)
  const retry = async (some: { readonly partition?: number; readonly offsets?: readonly string[] }): Promise<void> => {
    await call('ConsoleService', 'retryNow', { ...name, ...some })
    polled.reload()
    onRetried()
  }
  const needs = missing('manage')
  // Sort records whose retry is already due last: they need no action, and would hide the others.
  const isDue = ({ record }: Waiting): number => Number(!(Number(record!.dueTime) > nowMs()))
  const records = (polled.data?.records ?? []).toSorted((a, b) => isDue(a) - isDue(b))
  const actions = (
    <Button missing={needs} onClick={() => setAsking(true)}>
      Retry all now…
    </Button>
  )
  return (
    <Sheet title="Records that wait" note={`${count(waiting)}, for another attempt`} actions={actions}>
      <Freshness {...polled} />
      {records.length > 0 && (
        <table>
          <Heads columns={COLUMNS} />
          <tbody>
            {records.slice(0, isOpen ? SHOWN_MAX : SHOWN).map(found => (
              <Row
                key={nameOf(found.partition, found.record!.offset)}
                topic={topic}
                found={found}
                needs={needs}
                onRetry={() => retry({ partition: found.partition, offsets: [found.record!.offset] })}
              />
            ))}
          </tbody>
        </table>
      )}
      {!isOpen && records.length > SHOWN && (
        <p class="head">
          <button type="button" class="link" onClick={() => setOpen(true)}>
            Show {polled.data?.more ? `the first ${SHOWN_MAX}` : `all ${records.length}`}
          </button>
        </p>
      )}
      {isAsking && (
        <FormDialog
          title={`Retry ${counted(waiting, 'record')} now`}
          action="Retry now"
          missing={needs}
          command={['groups', 'retry-now', topic, group]}
          onSubmit={() => retry({})}
          onClose={() => setAsking(false)}
        >
          <p>
            Workers get them at once, also those that a worker has given back for later. A failure counts as an attempt,
            as it would have later.
          </p>
        </FormDialog>
      )}
    </Sheet>
  )
}

interface RowProps {
  readonly topic: string
  readonly found: Waiting
  readonly needs: string | undefined
  readonly onRetry: () => Promise<void>
}

function Row({ topic, found: { partition, record, key }, needs, onRetry }: RowProps): VNode {
  const { offset, attempts, deaths, dueTime, error } = record!
  const name = nameOf(partition, offset)
  const waitMs = Number(dueTime) - nowMs()
  return (
    <tr>
      <td class="code">
        <a data-row href={link(['topics', topic], { record: name })}>
          {partition} : {count(offset)}
        </a>
      </td>
      <td class="code cut minor">{key !== undefined && keyText(key)}</td>
      <td class="cut wide" title={visible(error)}>
        {visible(error) || <span class="soft">{unnamedReason(attempts, deaths)}</span>}
      </td>
      <td class="n minor">{count(attempts + deaths)}</td>
      <td class="n">{waitMs > 0 ? `in ${duration(waitMs)}` : 'due'}</td>
      <td class="n">
        <ActionButton missing={waitMs > 0 ? needs : 'it is due'} label={`Retry now: ${name}`} onClick={onRetry}>
          Retry now
        </ActionButton>
      </td>
    </tr>
  )
}

function unnamedReason(attempts: number, deaths: number): string {
  if (deaths > 0) return 'its worker was lost'
  return attempts > 0 ? 'no reason given' : 'given back for later'
}
