/** One stream: its state, and its records as a conversation. */

import type { VNode } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { oneLine } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { commandOf } from '../base/command.ts'
import { link } from '../base/link.ts'
import { go, type Place } from '../base/place.ts'
import { counted, duration } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import { Button, CopyButton } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness } from '../parts/sheet.tsx'
import { expiryText, STATE_TONES, stateOf } from './stream-text.ts'
import { type Turn, turnsOf } from './turns.ts'
import { type HeldStream, useStream } from './use-stream.ts'

/** The view scrolls to new records automatically if it is within this distance of the bottom. */
const NEAR_END_PX = 40

interface ConversationProps {
  readonly topic: string
  readonly stream: string
  readonly place: Place
  readonly missing: Missing
}

export function Conversation({ topic, stream, place, missing }: ConversationProps): VNode {
  const from = place.query.get('from') ?? ''
  const [turn, setTurn] = useState(0)
  const polled = useStream(topic, stream, from, turn)
  const [isRaw, setRaw] = useState(false)
  // Remember the stream's id: its name may refer to a new stream by the time the user confirms.
  const [closingId, setClosingId] = useState<string>()
  const held = polled.data
  const withQuery = (query: Readonly<Record<string, string | undefined>>): string =>
    link(place.path, { ...Object.fromEntries(place.query), from: undefined, ...query })
  const command = commandOf(['streams', 'tail', topic, stream])
  return (
    <section class="sheet rec stream" aria-label={`Stream ${oneLine(stream)}`}>
      <div class="head">
        <h2 class="code">{oneLine(stream)}</h2>
        <div class="end inline">
          {held?.info?.isClosed === false && (
            <Button missing={missing('append')} onClick={() => setClosingId(held.id)}>
              Close the stream
            </Button>
          )}
          <Button pressed={isRaw} onClick={() => setRaw(!isRaw)}>
            As sent
          </Button>
          <a href={link(['topics', topic], { key: stream, control: 'yes' })}>Its records</a>
          <a class="close" href={withQuery({ stream: undefined })} aria-label="Back to all streams">
            ×
          </a>
        </div>
      </div>
      {closingId !== undefined && (
        <FormDialog
          title={`Close ${oneLine(stream)}`}
          action="Close it"
          isDangerous
          command={['streams', 'close', topic, stream]}
          onSubmit={async () =>
            void (await call('StreamService', 'appendToStream', { topic, stream, streamId: closingId, closes: true }))
          }
          onClose={() => setClosingId(undefined)}
        >
          <p>Its readers end, and it takes no more data. A closed stream cannot be opened again.</p>
        </FormDialog>
      )}
      <Freshness {...polled} />
      {held !== undefined && (
        <>
          <State held={held} sourceLink={withQuery({ stream: held.source })} />
          {held.hasGap && <p class="head warn">Retention has removed older records of this stream.</p>}
          {held.hasEarlier && (
            <p class="head">
              <span class="soft">Earlier records are not shown.</span>
              <Button onClick={() => (from === '' ? setTurn(turn + 1) : go(withQuery({})))}>From the beginning</Button>
            </p>
          )}
          <Turns key={held.id} held={held} isRaw={isRaw} />
          {held.isFull && (
            <p class="head">
              <span class="soft">The stream goes on.</span>
              <a href={withQuery({ from: held.offset })}>Next part</a>
              {!held.info!.isClosed && <a href={withQuery({ from: 'now' })}>Follow from now on</a>}
            </p>
          )}
          <div class="command">
            <code>{oneLine(command)}</code>
            <CopyButton text={command} />
          </div>
        </>
      )}
    </section>
  )
}

function State({ held, sourceLink }: { readonly held: HeldStream; readonly sourceLink: string }): VNode {
  const info = held.info!
  return (
    <dl>
      <dt>State</dt>
      <dd>
        <span role="status">
          <span class={STATE_TONES[stateOf(info)]}>{stateOf(info)}</span>
        </span>{' '}
        <span class="soft">
          · created {clock(info.createTime)} · last record {clock(info.updateTime)}
        </span>
      </dd>
      <dt>Type</dt>
      <dd class="code">{oneLine(info.contentType)}</dd>
      <dt>Expires</dt>
      <dd>{expiryText(info)}</dd>
      {held.source !== '' && (
        <>
          <dt>Fork of</dt>
          <dd class="code">
            <a href={sourceLink}>{oneLine(held.source)}</a>
          </dd>
        </>
      )}
    </dl>
  )
}

function Turns({ held, isRaw }: { readonly held: HeldStream; readonly isRaw: boolean }): VNode {
  const { chunks, isFull } = held
  const { contentType, isClosed } = held.info!
  const turns = useMemo(() => turnsOf(chunks, contentType, !isRaw), [chunks, contentType, isRaw])
  const box = useRef<HTMLElement>(null)
  const isAtEnd = useRef(!isClosed && !isFull)
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current!.scrollTop = box.current!.scrollHeight
  }, [turns])
  const noteScroll = ({ scrollHeight, scrollTop, clientHeight }: HTMLElement): void => {
    isAtEnd.current = scrollHeight - scrollTop - clientHeight < NEAR_END_PX
  }
  return (
    <section
      class="turns"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keyboard
      tabIndex={0}
      aria-label="Conversation"
      ref={box}
      onScroll={event => noteScroll(event.currentTarget)}
    >
      {turns.length === 0 ? (
        <p class="head soft">{isClosed ? 'No records.' : 'No records yet. They appear here as they come.'}</p>
      ) : (
        <ol>
          {turns.map(turn => (
            <TurnItem key={turn.offset} turn={turn} />
          ))}
        </ol>
      )}
    </section>
  )
}

function TurnItem({ turn }: { readonly turn: Turn }): VNode {
  const { firstMs, lastMs, chunks, kind, text, isInherited } = turn
  const notes = [
    ...(isInherited ? ['inherited'] : []),
    ...(kind === 'reasoning' ? ['reasoning'] : []),
    ...(chunks > 1 ? [counted(chunks, 'record')] : []),
    ...(lastMs - firstMs >= 100 ? [duration(lastMs - firstMs)] : []),
  ]
  return (
    <li class={isInherited ? 'inherited' : undefined}>
      <span class="soft">
        {clock(firstMs, 'ms')}
        {notes.length > 0 && <small>{notes.join(', ')}</small>}
      </span>
      {kind === 'code' ? (
        <pre>{text}</pre>
      ) : (
        <p class={kind === 'text' ? 'speech' : 'soft'} dir="auto">
          {text}
        </p>
      )}
    </li>
  )
}
