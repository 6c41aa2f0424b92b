/** Shows a key's current value, regardless of the search's time range and filters. */

import type { VNode } from 'preact'
import { base64OfText } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import type { Place } from '../base/place.ts'
import { usePoll } from '../base/use-poll.ts'
import { EraseButton } from './erase-button.tsx'
import { GroupsBehind } from './groups-behind.tsx'
import { type FoundRecord, nameOf, valueText } from './record-text.ts'

const SHOWN_BYTES = 80

interface NewestValueProps {
  readonly topic: string
  readonly recordKey: string
  readonly place: Place
  /** Set if the caller lacks the permission to erase the key. */
  readonly missing: string | undefined
}

export function NewestValue({ topic, recordKey, place, missing }: NewestValueProps): VNode | null {
  const { data, error } = usePoll(signal => findNewest(topic, recordKey, signal), `${topic} ${recordKey}`)
  if (error !== undefined) return <p class="head warn">The newest value is not known: {error.message}</p>
  if (data === undefined) return null
  const record = nameOf(data.partition, data.record!.offset)
  return (
    <>
      <div class="head">
        <span>
          <a href={link(place.path, { ...Object.fromEntries(place.query), record })}>Newest value</a>:{' '}
          <code>{valueText(data)}</code>
        </span>
        <EraseButton topic={topic} recordKey={recordKey} missing={missing} />
      </div>
      {missing === undefined && data.record!.value === undefined && <Erasure topic={topic} recordKey={recordKey} />}
    </>
  )
}

function Erasure({ topic, recordKey }: Pick<NewestValueProps, 'topic' | 'recordKey'>): VNode {
  const request = { topic, key: base64OfText(recordKey) }
  const { data, error } = usePoll(
    signal => call('LogService', 'describeErasure', request, signal),
    `${topic} ${recordKey}`,
  )
  // A cluster from before erasing has no erasures.
  if (error === undefined || error.code === 'UNSUPPORTED')
    return (
      <>
        <GroupsBehind groups={data?.groupsBehind} />
        {data?.deadLetters?.map(other => (
          <p key={other} class="head warn">
            {other || 'A hidden topic'} may hold dead letters of this key: erase it there too.
          </p>
        ))}
      </>
    )
  return <p class="head warn">The state of its erasure is not known: {error.message}</p>
}

async function findNewest(topic: string, key: string, signal: AbortSignal): Promise<FoundRecord | undefined> {
  const { record, partition } = await call('LogService', 'latest', { topic, key: base64OfText(key) }, signal)
  if (record === undefined) return undefined
  const request = { topic, records: [{ partition, offset: record.offset }], valueBytesMax: SHOWN_BYTES }
  return (await call('ConsoleService', 'getRecords', request, signal)).records[0]
}
