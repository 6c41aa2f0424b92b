/** The Streams tab: lists a topic's streams, or shows one. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { oneLine } from '../base/bytes.ts'
import { link } from '../base/link.ts'
import { go, type Place } from '../base/place.ts'
import { about, counted, size } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import { Button, Problem } from '../parts/button.tsx'
import { Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Conversation } from './conversation.tsx'
import { expiryText, STATE_TONES, stateOf } from './stream-text.ts'
import { STREAMS_MAX, useStreamList } from './use-stream-list.ts'

const COLUMNS = [
  { title: 'Stream' },
  { title: 'State' },
  { title: 'Size', isMinor: true },
  { title: 'Type', isMinor: true },
  { title: 'Created' },
  { title: 'Last record', isMinor: true },
  { title: 'Expires', isMinor: true },
]

interface StreamsViewProps {
  readonly topic: string
  readonly place: Place
  readonly missing: Missing
}

export function StreamsView({ topic, place, missing }: StreamsViewProps): VNode {
  const [turn, setTurn] = useState(0)
  const stream = place.query.get('stream') ?? ''
  const prefix = place.query.get('prefix') ?? ''
  const state = place.query.get('state') ?? ''
  if (missing('read') !== undefined) return <p class="soft">Streams: {missing('read')}</p>
  if (stream !== '') return <Conversation key={stream} topic={topic} stream={stream} place={place} missing={missing} />
  const search = (form: HTMLFormElement): void => {
    const asked = String(new FormData(form).get('prefix'))
    if (asked === prefix) setTurn(turn + 1)
    else go(link(place.path, { prefix: asked, state }))
  }
  return (
    <section class="sheet" aria-label="Streams of the topic">
      <form
        class="head"
        onSubmit={event => {
          event.preventDefault()
          search(event.currentTarget)
        }}
      >
        <input
          key={prefix}
          type="search"
          name="prefix"
          defaultValue={prefix}
          aria-label="Name begins with"
          placeholder="Name begins with"
        />
        <select
          aria-label="State"
          value={state}
          onChange={event => go(link(place.path, { prefix, state: event.currentTarget.value }))}
        >
          <option value="">All states</option>
          {Object.keys(STATE_TONES).map(name => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <button type="submit" class="main">
          Search
        </button>
      </form>
      <StreamTable key={`${turn} ${state} ${prefix}`} topic={topic} prefix={prefix} state={state} place={place} />
    </section>
  )
}

interface StreamTableProps {
  readonly topic: string
  readonly prefix: string
  readonly state: string
  readonly place: Place
}

function StreamTable({ topic, prefix, state, place }: StreamTableProps): VNode {
  const { streams, left, isFinished, isIncomplete, isRunning, error, loadMore, stop } = useStreamList(
    topic,
    prefix,
    state,
  )
  const [isBySize, setBySize] = useState(false)
  const rows = isBySize ? streams.toSorted((a, b) => Number(b.bytes ?? 0) - Number(a.bytes ?? 0)) : streams
  const canLoadMore = !isRunning && !isFinished && error === undefined
  return (
    <>
      {streams.length > 0 && (
        <table>
          <Heads columns={COLUMNS} />
          <tbody>
            {rows.map(info => (
              <tr key={`${info.name} ${info.createTime}`}>
                <td class="text">
                  <a class="code" data-row href={link(place.path, { prefix, state, stream: info.name })}>
                    {oneLine(info.name)}
                  </a>
                </td>
                <td class={STATE_TONES[stateOf(info)]}>{stateOf(info)}</td>
                <td class="minor">{info.bytes !== undefined && size(info.bytes)}</td>
                <td class="code cut minor">{oneLine(info.contentType)}</td>
                <td class="time">{clock(info.createTime)}</td>
                <td class="time minor">{clock(info.updateTime)}</td>
                <td class="minor">{expiryText(info)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {isFinished && streams.length === 0 && prefix === '' && state === '' && (
        <p class="empty">
          <code>topic.stream('chat/42').append(value)</code> begins a stream.
        </p>
      )}
      <div class="head">
        <span role="status" class="soft">
          {left === undefined ? isRunning && 'One moment …' : counted(streams.length, 'stream')}
          {left !== undefined && !isFinished && `; ${about(left)} older records are not searched yet`}
        </span>
        {streams.length > 1 && (
          <Button pressed={isBySize} onClick={() => setBySize(!isBySize)}>
            Largest first
          </Button>
        )}
        {isRunning && left !== undefined && <Button onClick={stop}>Stop</Button>}
        {canLoadMore && (
          <Button missing={streams.length < STREAMS_MAX ? undefined : 'search for a prefix'} onClick={loadMore}>
            More
          </Button>
        )}
        {prefix !== '' && streams.length === 0 && left !== undefined && (
          <a href={link(place.path, { prefix, stream: prefix })}>Open the stream {oneLine(prefix)}</a>
        )}
      </div>
      {isIncomplete && (
        <p class="head soft">
          Retention has removed the oldest records. Streams that were created in them are not listed.
        </p>
      )}
      {error !== undefined && <Problem error={error} onRetry={loadMore} />}
    </>
  )
}
