/** Records of a topic that wait until they are due. */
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

interface Scheduled {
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

export function LaterView({ topic, missing }: { readonly topic: string; readonly missing: Missing }): VNode {
  const [after, setAfter] = useState('')
  const [chosen, setChosen] = useState<Scheduled>()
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
    <section class="sheet" aria-label="Records for later">
      <Freshness {...polled} />
      {needs !== undefined && <p class="empty">{needs}</p>}
      {needs === undefined && polled.data !== undefined && schedules.length === 0 && after === '' && (
        <p class="empty">
          Nothing waits. <code>topic.schedule({'{ value, delayMs }'})</code> appends a record later.
        </p>
      )}
      {isUnordered && (
        <p class="head warn">These are some of the records. All nodes need this version to list them by time.</p>
      )}
      {schedules.length > 0 && (
        <div class="scroll">
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {schedules.map(scheduled => (
                <tr key={`${scheduled.id} ${scheduled.key}`}>
                  <td>
                    {scheduled.due === null ? 'now' : clock(scheduled.due)}{' '}
                    {scheduled.due !== null && <span class="soft">in {duration(scheduled.due - nowMs())}</span>}
                  </td>
                  <td class="code cut">{oneLine(scheduled.id)}</td>
                  <td class="code cut">{oneLine(scheduled.key ?? '')}</td>
                  <td class="minor">{againText(scheduled)}</td>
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
          <p>{againText(chosen) === '' ? 'The record is never appended.' : 'The record never comes again.'}</p>
        </FormDialog>
      )}
    </section>
  )
}

/** The next ones first. */
async function readPage(path: string, after: string, signal: AbortSignal): Promise<Page> {
  try {
    return await route<Page>('GET', `${path}?order=due${after === '' ? '' : `&after=${after}`}`, undefined, signal)
  } catch (error) {
    if (!(error instanceof CallError && error.code === 'UNSUPPORTED')) throw error
    // An older node leads a partition.
    const { schedules, next } = await route<Page>('GET', `${path}?max=1000`, undefined, signal)
    return { schedules: schedules.toSorted((a, b) => (a.due ?? 0) - (b.due ?? 0)), isUnordered: next !== undefined }
  }
}

function againText({ cron, timeZone, everyMs }: Scheduled): string {
  if (cron !== undefined) return `${cron}, ${timeZone}`
  return everyMs === undefined ? '' : `every ${duration(everyMs)}`
}
