/** The flows whose last record belongs to a topic. */
import type { VNode } from 'preact'
import { oneLine } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { type Place, replacePlace } from '../base/place.ts'
import { clock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Heads } from '../parts/heads.tsx'
import { changed, PAGE_SIZE } from '../parts/row-list.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness } from '../parts/sheet.tsx'
import { type Flow, groupText, jobsOf, progressText, STATES, stateText } from './flow-progress.ts'
import { FlowView } from './flow-view.tsx'

const COLUMNS = [
  { title: 'Flow' },
  { title: 'State' },
  { title: 'Jobs that have ended' },
  { title: 'Scheduled', isMinor: true },
  { title: 'Ended', isMinor: true },
]

interface FlowsViewProps {
  readonly topic: string
  readonly place: Place
  readonly missing: Missing
}

export function FlowsView({ topic, place, missing }: FlowsViewProps): VNode {
  const id = place.query.get('flow') ?? ''
  return id === '' ? <FlowList topic={topic} place={place} /> : <FlowView topic={topic} id={id} missing={missing} />
}

function FlowList({ topic, place }: Omit<FlowsViewProps, 'missing'>): VNode {
  const [prefix = '', state = '', afterId = ''] = ['prefix', 'state', 'after'].map(name => place.query.get(name) ?? '')
  const states = Object.entries(STATES).flatMap(([word, { wire }]) => (word === state ? wire : []))
  const request = { topic, prefix, states, afterId, size: PAGE_SIZE }
  const polled = usePoll(signal => call('FlowService', 'listFlows', request, signal), JSON.stringify(request))
  const { flows = [], more = false } = polled.data ?? {}
  const narrow = (values: Readonly<Record<string, string>>): void =>
    replacePlace(changed(place, { ...values, after: undefined }))
  return (
    <section class="sheet" aria-label="Flows of the topic">
      <div class="head">
        <input
          type="search"
          aria-label="Id begins with"
          placeholder="Id begins with"
          value={prefix}
          onInput={event => narrow({ prefix: event.currentTarget.value })}
        />
        <select aria-label="State" value={state} onChange={event => narrow({ state: event.currentTarget.value })}>
          <option value="">All states</option>
          {Object.entries(STATES).map(([word, { title }]) => (
            <option key={word} value={word}>
              {title}
            </option>
          ))}
        </select>
      </div>
      <Freshness {...polled} />
      {polled.data !== undefined && flows.length === 0 && (
        <p class="empty">
          {prefix + state + afterId === '' ? (
            <>
              No flows. <code>topic.schedule({'{ id, value, after }'})</code> appends a record when jobs are done.
            </>
          ) : (
            'No such flows.'
          )}
        </p>
      )}
      {flows.length > 0 && (
        <div class="scroll">
          <table>
            <Heads columns={COLUMNS} />
            <tbody>
              {flows.map(flow => (
                <FlowRow key={flow.id} flow={flow} href={link(place.path, { flow: flow.id })} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {(more || afterId !== '') && (
        <nav class="head" aria-label="More flows">
          {afterId !== '' && <a href={changed(place, { after: undefined })}>First ones</a>}
          {more && <a href={changed(place, { after: flows.at(-1)?.id })}>More</a>}
        </nav>
      )}
    </section>
  )
}

function FlowRow({ flow, href }: { readonly flow: Flow; readonly href: string }): VNode {
  return (
    <tr>
      <td class="code cut">
        <a data-row href={href}>
          {oneLine(flow.id)}
        </a>
      </td>
      <td>{stateText(flow)}</td>
      <td>
        {flow.after.map(progress => (
          <div key={groupText(progress)}>
            <span class={jobsOf(progress).parked > 0 ? 'bad' : undefined}>{progressText(progress)}</span>{' '}
            <span class="soft">{groupText(progress)}</span>
          </div>
        ))}
      </td>
      <td class="minor">{flow.startTime !== '0' && clock(flow.startTime)}</td>
      <td class="minor">{flow.endTime !== '0' && clock(flow.endTime)}</td>
    </tr>
  )
}
