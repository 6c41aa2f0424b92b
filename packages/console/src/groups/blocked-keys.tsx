/** Lists the keys whose records have waited longest, with buttons to pause, resume and retry each. */
import type { VNode } from 'preact'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, duration } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import type { Answer } from '../base/wire.ts'
import { ActionButton } from '../parts/button.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import { nameOf } from '../records/record-text.ts'
import type { GroupName } from './group-name.ts'
import { keyText } from './key-text.ts'

type Blocked = Answer<'GroupService', 'listBlockedKeys'>['keys'][number]

const COLUMNS = [
  { title: 'Key' },
  { title: 'Waits for' },
  { title: 'Records', isNumber: true },
  { title: 'Oldest', isNumber: true, isMinor: true },
  ACTIONS,
]

const WAITS_FOR: Readonly<Record<string, string>> = {
  BLOCK_REASON_PAUSED: 'you to resume it',
  BLOCK_REASON_PARKED: 'you to retry or drop its parked record',
  BLOCK_REASON_RETRY: 'a retry',
  BLOCK_REASON_RATE: 'its rate',
  BLOCK_REASON_FAILURES: 'fewer parked records',
  BLOCK_REASON_OTHER_PARTITION: 'another partition',
}

const POLL_MS = 5_000
/** A key that has waited for a handler less long is ordinary work. */
const HANDLER_MS_MIN = 10_000

interface BlockedKeysProps {
  readonly name: GroupName
  readonly missing: Missing
  readonly onChanged: () => void
}

export function BlockedKeys({ name, missing, onChanged }: BlockedKeysProps): VNode | null {
  const polled = usePoll(
    signal => call('GroupService', 'listBlockedKeys', name, signal),
    `${name.topic}/${name.group}`,
    POLL_MS,
  )
  const keys = (polled.data?.keys ?? []).filter(
    ({ reason, oldestTime }) => reason in WAITS_FOR || nowMs() - Number(oldestTime) >= HANDLER_MS_MIN,
  )
  if (keys.length === 0) return null
  const changed = (): void => {
    polled.reload()
    onChanged()
  }
  return (
    <Sheet title="Keys that wait" note="the longest first">
      <Freshness {...polled} />
      <table>
        <Heads columns={COLUMNS} />
        <tbody>
          {keys.map(blocked => (
            <Row
              key={blocked.id || `${blocked.partition}:${blocked.offset}`}
              name={name}
              blocked={blocked}
              missing={missing}
              onChanged={changed}
            />
          ))}
        </tbody>
      </table>
    </Sheet>
  )
}

function Row({ name, blocked, missing, onChanged }: BlockedKeysProps & { readonly blocked: Blocked }): VNode {
  const { key, id, reason, records, partition, offset, oldestTime } = blocked
  const text = key === undefined ? (id === '' ? 'not shown' : `id ${id.slice(0, 16)}…`) : keyText(key)
  const needs = missing('manage')
  const needsKey = needs ?? (key === undefined ? 'the key is not known' : undefined)
  const act = (request: () => Promise<unknown>) => async (): Promise<void> => {
    await request()
    onChanged()
  }
  const ofKey = { ...name, key: key! }
  const retry = async (): Promise<void> => {
    await call('GroupService', 'releaseKey', ofKey)
    await call('GroupService', 'releaseKey', { ...ofKey, waiting: true })
  }
  return (
    <tr>
      <td class="code cut wide" title={text}>
        {offset === undefined ? (
          text
        ) : (
          <a data-row href={link(['topics', name.topic], { record: nameOf(partition!, offset) })}>
            {text}
          </a>
        )}
      </td>
      <td>{WAITS_FOR[reason] ?? 'a handler'}</td>
      <td class="n">{count(records)}</td>
      <td class="n minor">{oldestTime !== undefined && duration(nowMs() - Number(oldestTime))}</td>
      <td class="n">
        <ActionButton missing={needsKey ?? missing('read')} label={`Retry now: ${text}`} onClick={act(retry)}>
          Retry now
        </ActionButton>{' '}
        {reason === 'BLOCK_REASON_PAUSED' ? (
          <ActionButton
            missing={needs}
            label={`Resume: ${text}`}
            onClick={act(() => call('GroupService', 'resumeKey', { ...name, id }))}
          >
            Resume
          </ActionButton>
        ) : (
          <ActionButton
            missing={needsKey}
            label={`Pause: ${text}`}
            onClick={act(() => call('GroupService', 'pauseKey', ofKey))}
          >
            Pause
          </ActionButton>
        )}
      </td>
    </tr>
  )
}
