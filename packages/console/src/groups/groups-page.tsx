/** All consumer groups, or those of a topic. */
import type { VNode } from 'preact'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import type { Place } from '../base/place.ts'
import { count, duration, rate } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { useRowRates } from '../base/use-rates.ts'
import { type Point, Spark } from '../parts/chart.tsx'
import { useHistory } from '../parts/history.ts'
import { changed, Filter, Pages, RowTable, rowPage, unlessLost } from '../parts/row-list.tsx'
import { fittingSpan, type Span } from '../parts/scale.ts'
import { useSeesAllTopics } from '../parts/session.tsx'
import { Freshness, Title } from '../parts/sheet.tsx'
import { type GroupRow, lagOf, numbersOfRow, stateOf } from './group-state.ts'

const POLL_MS = 5_000

export function GroupsPage({ place }: { readonly place: Place }): VNode {
  const isTroubled = place.query.get('attention') === 'yes'
  return (
    <>
      <Title>Groups</Title>
      <section class="sheet" aria-label="Groups">
        <div class="head">
          <Filter place={place} label="Filter by topic or group" />
          <label class="check">
            <input
              type="checkbox"
              checked={isTroubled}
              onChange={() => {
                location.hash = changed(place, { attention: isTroubled ? undefined : 'yes', from: undefined })
              }}
            />
            Only those that need attention
          </label>
        </div>
        <GroupList place={place} />
      </section>
    </>
  )
}

export function GroupList({ place, topic = '' }: { readonly place: Place; readonly topic?: string }): VNode {
  const page = rowPage(place)
  const needsAttention = place.query.get('attention') === 'yes'
  const subject = JSON.stringify([page, topic, needsAttention])
  const polled = usePoll(
    signal => call('ConsoleService', 'listGroupRows', { page, topic, needsAttention }, signal),
    subject,
    POLL_MS,
  )
  const rows = polled.data?.groups ?? []
  // Measure rates as a group's page does. Those that nodes report are a minute old.
  const rates = useRowRates(rows, polled.atMs, ({ group, done }) => [group!.id, done])
  const history = useHistory(rows.slice(0, 100).map(seriesOf), 3)
  const span = fittingSpan(history?.values() ?? [], nowMs(), 3)
  const columns = [
    { title: 'Group', order: 'name' },
    { title: 'State', isMinor: true },
    { title: 'Done', order: 'rate', isNumber: true, isDescending: true, isMinor: true },
    { title: 'Lag', order: 'open', isNumber: true, isDescending: true },
    { title: 'Oldest', order: 'oldest', isNumber: true, isMinor: true },
    { title: 'Parked', order: 'parked', isNumber: true, isDescending: true },
    { title: 'Workers', order: 'members', isNumber: true, isMinor: true },
    { title: `Last ${span.name}`, isMinor: true },
  ]
  return (
    <>
      <Freshness {...polled} />
      {polled.data !== undefined && rows.length === 0 && <NoGroups isFiltered={page.filter !== '' || needsAttention} />}
      {rows.length > 0 && (
        <RowTable place={place} columns={columns}>
          {rows.map(row => (
            <Row
              key={row.group!.id}
              row={row}
              perSecond={rates[row.group!.id] ?? row.rate}
              span={span}
              points={history?.get(seriesOf(row))}
            />
          ))}
        </RowTable>
      )}
      <Pages place={place} total={polled.data?.total ?? 0} />
    </>
  )
}

function NoGroups({ isFiltered }: { readonly isFiltered: boolean }): VNode {
  const none = useSeesAllTopics()
    ? 'No consumer groups yet. The first worker of a group creates it.'
    : 'No consumer groups that you may see.'
  return <p class="empty">{isFiltered ? 'No group matches.' : none}</p>
}

function seriesOf({ group }: GroupRow): string {
  return `group/${group!.topic}/${group!.group}/open`
}

interface RowProps {
  readonly row: GroupRow
  readonly perSecond: number
  readonly span: Span
  readonly points: readonly Point[] | undefined
}

function Row({ row, perSecond, span, points }: RowProps): VNode {
  const { topic, group } = row.group!
  const numbers = numbersOfRow(row)
  const { tone, title } = stateOf(numbers, {}, nowMs())
  const { oldestTime, parked, members } = numbers
  return (
    <tr>
      <td>
        <a data-row href={link(['groups', topic, group])}>
          {topic} <span class="soft">→</span> {group}
        </a>
      </td>
      <td class={`minor ${tone}`}>{title.replace(/[.:]$/, '')}</td>
      <td class="n minor">{rate(perSecond)}</td>
      <td class="n">{unlessLost(row, count(lagOf(numbers)))}</td>
      <td class="n minor">{oldestTime === undefined ? '–' : duration(nowMs() - oldestTime)}</td>
      <td class={parked > 0 ? 'n bad' : 'n'}>{unlessLost(row, count(parked))}</td>
      <td class="n minor">{count(members)}</td>
      <td class="minor">{points !== undefined && <Spark points={points} span={span} label={`Lag of ${group}`} />}</td>
    </tr>
  )
}
