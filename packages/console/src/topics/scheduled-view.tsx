/** The Scheduled tab: lists and cancels a topic's scheduled records. */
import type { ListedRules } from '@millrace/proto'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { oneLine } from '../base/bytes.ts'
import { CallError, pathOf, route } from '../base/call.ts'
import { duration } from '../base/quantities.ts'
import { clock, nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness } from '../parts/sheet.tsx'

const COLUMNS = [{ title: 'Due' }, { title: 'Id' }, { title: 'Key' }, { title: 'Comes again', isMinor: true }, ACTIONS]

interface Scheduled extends ListedRules {
  readonly id: string
  readonly key: string | null
  readonly due: number | null
  readonly cron?: string
  readonly timeZone?: string
  readonly everyMs?: number
}

interface Page {
  readonly schedules: readonly Scheduled[]
  readonly next?: string
  readonly isUnordered?: boolean
}

export function ScheduledView({ topic, missing }: { readonly topic: string; readonly missing: Missing }): VNode {
  const [after, setAfter] = useState('')
  const [chosen, setChosen] = useState<Scheduled>()
  const [isCancellingMany, setCancellingMany] = useState(false)
  const needs = missing('read')
  const path = `topics/${pathOf(topic)}/schedules`
  const polled = usePoll(
    signal => (needs === undefined ? readPage(path, after, signal) : Promise.resolve({ schedules: [] })),
    `${topic} ${after} ${needs}`,
    5_000,
  )
  const cancel = async ({ id, key }: Scheduled): Promise<void> => {
    const query = key === null ? '' : `?key=${encodeURIComponent(key)}`
    await route('DELETE', `${path}/${pathOf(id)}${query}`)
    polled.reload()
  }
  const { schedules = [], next, isUnordered }: Partial<Page> = polled.data ?? {}
  return (
    <section class="sheet" aria-label="Scheduled records">
      <Freshness {...polled} />
      {needs !== undefined && <p class="empty">{needs}</p>}
      {needs === undefined && polled.data !== undefined && schedules.length === 0 && after === '' && (
        <p class="empty">
          Nothing is scheduled. <code>topic.schedule({'{ value, delayMs }'})</code> appends a record later.
        </p>
      )}
      {isUnordered && (
        <p class="head warn">These are some of the records. All nodes need this version to list them by time.</p>
      )}
      {schedules.length > 0 && (
        <div class="head">
          <Button missing={missing('manage')} onClick={() => setCancellingMany(true)}>
            Cancel many…
          </Button>
        </div>
      )}
      {schedules.length > 0 && (
        <div class="scroll">
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {schedules.map(scheduled => (
                <tr key={`${scheduled.id} ${scheduled.key}`}>
                  <DueCell {...scheduled} />
                  <td class="code cut">{oneLine(scheduled.id)}</td>
                  <td class="code cut">{oneLine(scheduled.key ?? '')}</td>
                  <td class="minor">{recurrenceText(scheduled)}</td>
                  <td class="n">
                    <Button missing={missing('append')} onClick={() => setChosen(scheduled)}>
                      Cancel…
                    </Button>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {(next !== undefined || after !== '') && (
        <div class="head">
          {after !== '' && (
            <button type="button" class="link" onClick={() => setAfter('')}>
              First ones
            </button>
          )}
          {next !== undefined && (
            <button type="button" class="link" onClick={() => setAfter(next)}>
              More
            </button>
          )}
        </div>
      )}
      {chosen !== undefined && (
        <FormDialog
          title={`Cancel ${oneLine(chosen.id)}`}
          action="Remove it"
          isDangerous
          command={['schedules', 'cancel', topic, chosen.id, ...(chosen.key === null ? [] : ['--key', chosen.key])]}
          onSubmit={() => cancel(chosen)}
          onClose={() => setChosen(undefined)}
        >
          <p>{recurrenceText(chosen) === '' ? 'The record is never appended.' : 'The record never comes again.'}</p>
        </FormDialog>
      )}
      {isCancellingMany && (
        <CancelManyDialog topic={topic} path={path} onDone={polled.reload} onClose={() => setCancellingMany(false)} />
      )}
    </section>
  )
}

function DueCell({ due, timesLeft, latestDue }: Scheduled): VNode {
  if (due === null) return <td>{timesLeft === 0 ? 'ended' : 'now'}</td>
  return (
    <td>
      {clock(due)}{' '}
      <span class="soft">
        in {duration(due - nowMs())}
        {latestDue !== undefined && `, at the latest ${clock(latestDue)}`}
      </span>
    </td>
  )
}

interface CancelManyProps {
  readonly topic: string
  readonly path: string
  readonly onDone: () => void
  readonly onClose: () => void
}

function CancelManyDialog({ topic, path, onDone, onClose }: CancelManyProps): VNode {
  const [prefix, setPrefix] = useState('')
  return (
    <FormDialog
      title="Cancel many records"
      action="Remove them"
      isDangerous
      missing={prefix === '' ? 'Say how their ids begin' : undefined}
      command={['schedules', 'cancel', topic, '--prefix', prefix]}
      onSubmit={() => route('DELETE', `${path}?prefix=${encodeURIComponent(prefix)}`).finally(onDone)}
      onClose={onClose}
    >
      <p>The records are never appended, whatever their keys are.</p>
      <label>
        Ids that begin with
        <input value={prefix} onInput={event => setPrefix(event.currentTarget.value)} autocomplete="off" />
      </label>
    </FormDialog>
  )
}

/** Fetches a page of scheduled records in order of due time. */
async function readPage(path: string, after: string, signal: AbortSignal): Promise<Page> {
  try {
    return await route<Page>('GET', `${path}?order=due${after === '' ? '' : `&after=${after}`}`, undefined, signal)
  } catch (error) {
    if (!(error instanceof CallError && error.code === 'UNSUPPORTED')) throw error
    // An older partition leader cannot sort by due time, so sort one page here.
    const { schedules, next } = await route<Page>('GET', `${path}?max=1000`, undefined, signal)
    return { schedules: schedules.toSorted((a, b) => (a.due ?? 0) - (b.due ?? 0)), isUnordered: next !== undefined }
  }
}

function recurrenceText({ cron, timeZone, everyMs, until, times, timesLeft, overlap, skipped }: Scheduled): string {
  return [
    cron !== undefined && `${cron}, ${timeZone}`,
    everyMs !== undefined && `every ${duration(everyMs)}`,
    until !== undefined && `until ${clock(until)}`,
    times !== undefined && `${timesLeft} of ${times} times left`,
    overlap !== undefined && `waits for ${overlap.group}${skipped ? ` (${skipped} skipped)` : ''}`,
  ]
    .filter(Boolean)
    .join(', ')
}
