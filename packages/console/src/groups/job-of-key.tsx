/** Looks up the newest job of a key, and follows its state. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { visible } from '../base/bytes.ts'
import { pathOf, route } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count } from '../base/quantities.ts'
import { usePoll } from '../base/use-poll.ts'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import { nameOf } from '../records/record-text.ts'
import type { GroupName } from './group-name.ts'

interface Topic {
  readonly config: { readonly keys?: boolean }
}

interface Found {
  readonly partition: number
  readonly offset: number
  readonly state: string
  readonly outcome?: string
  readonly error?: string
  readonly paused?: true
}

const STATES: Readonly<Record<string, string>> = {
  ahead: 'waits for a worker',
  handedOut: 'is with a worker',
  waiting: 'waits for another attempt',
  parked: 'is parked',
  done: 'has ended',
  removed: 'is older than the log or the group',
}

/** Shown only for a topic with `keys`. */
export function JobOfKey({ name }: { readonly name: GroupName }): VNode | null {
  const { topic } = name
  const { data } = usePoll(signal => route<Topic>('GET', pathOf('topics', topic), undefined, signal), topic, 0)
  const [key, setKey] = useState('')
  if (data?.config.keys !== true) return null
  const find = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault()
    setKey(String(new FormData(event.currentTarget).get('key')))
  }
  return (
    <Sheet title="Job of a key" note="its newest record">
      <form class="head" onSubmit={find}>
        <input name="key" aria-label="Key of the job" autocomplete="off" />
        <button type="submit">Find</button>
      </form>
      {key !== '' && <JobState name={name} jobKey={key} />}
    </Sheet>
  )
}

function JobState({ name: { topic, group }, jobKey }: { readonly name: GroupName; readonly jobKey: string }): VNode {
  const path = `${pathOf('topics', topic, 'groups', group)}/record?${new URLSearchParams({ latestOf: jobKey })}`
  const polled = usePoll(signal => route<Found>('GET', path, undefined, signal), path)
  if (polled.error?.code === 'UNKNOWN_KEY') return <p class="head">The key has no job.</p>
  if (polled.data === undefined || polled.error !== undefined) return <Freshness {...polled} />
  const { partition, offset, state, outcome, error, paused } = polled.data
  return (
    <p class="head" role="status">
      <span>
        <a href={link(['topics', topic], { record: nameOf(partition, String(offset)) })}>
          Record {partition} : {count(offset)}
        </a>{' '}
        {outcome === undefined ? STATES[state] : `is ${outcome}`}
        {paused && ', and its key is paused'}
        {error && `: ${visible(error)}`}
      </span>
    </p>
  )
}
