/** Lists the topics and consumer groups with the highest current throughput. */
import type { VNode } from 'preact'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { about, count, rate, size } from '../base/quantities.ts'
import { usePoll } from '../base/use-poll.ts'
import { useRowRates } from '../base/use-rates.ts'
import { lagOf, numbersOfRow } from '../groups/group-state.ts'
import { Heads } from '../parts/heads.tsx'
import { unlessLost } from '../parts/row-list.tsx'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import type { OverviewGroups } from './overview-groups.ts'

const SHOWN = 8
/**
 * Number of busiest topics or consumer groups to fetch. Nodes rank by the last minute's rate, and the console reranks
 * by fresher rates.
 */
export const BUSIEST_FETCHED = 30
const POLL_MS = 5_000

const TOPIC_COLUMNS = [
  { title: 'Topic' },
  { title: 'Appended', isNumber: true },
  { title: 'Records', isNumber: true },
  { title: 'Size', isNumber: true, isMinor: true },
]
const GROUP_COLUMNS = [
  { title: 'Group' },
  { title: 'State', isMinor: true },
  { title: 'Done', isNumber: true },
  { title: 'Lag', isNumber: true },
]

interface BusiestProps {
  readonly groups: OverviewGroups['busiest']
  /** When the groups were polled. */
  readonly atMs: number
}

export function Busiest(props: BusiestProps): VNode {
  return (
    <div class="two even">
      <BusiestTopics />
      <BusiestGroups {...props} />
    </div>
  )
}

function BusiestTopics(): VNode {
  const page = { order: '-rate,-newest', size: BUSIEST_FETCHED }
  const polled = usePoll(signal => call('ConsoleService', 'listTopicRows', { page }, signal), 'topics', POLL_MS)
  const rows = useBusiest(polled.data?.topics, polled.atMs, ({ name, appended }) => [name, appended])
  const all = <a href={link(['topics'], { order: '-rate' })}>All {count(polled.data?.total ?? 0)}</a>
  return (
    <Sheet title="Busiest topics" note={rows.length > 0 && all}>
      <Freshness {...polled} />
      {rows.length > 0 && (
        <table>
          <Heads columns={TOPIC_COLUMNS} />
          <tbody>
            {rows.map(({ row, perSecond }) => (
              <tr key={row.name}>
                <td class="text">
                  <a data-row href={link(['topics', row.name])}>
                    {row.name}
                  </a>
                </td>
                <td class="n">{rate(perSecond)}</td>
                <td class="n">{unlessLost(row, about(row.records))}</td>
                <td class="n minor">{unlessLost(row, size(row.bytes))}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Sheet>
  )
}

function BusiestGroups({ groups: { groups, total }, atMs }: BusiestProps): VNode {
  const rows = useBusiest(groups, atMs, ({ group, done }) => [group!.id, done])
  const all = <a href={link(['groups'], { order: '-rate' })}>All {count(total)}</a>
  return (
    <Sheet title="Busiest groups" note={rows.length > 0 && all}>
      {total === 0 && <p class="empty">No consumer groups yet.</p>}
      {rows.length > 0 && (
        <table>
          <Heads columns={GROUP_COLUMNS} />
          <tbody>
            {rows.map(({ row, perSecond }) => {
              const { id, topic, group } = row.group!
              const numbers = numbersOfRow(row)
              const { tone, title } = row.state
              return (
                <tr key={id}>
                  <td class="text">
                    <a data-row href={link(['groups', topic, group])}>
                      {topic} <span class="soft">→</span> {group}
                    </a>
                  </td>
                  <td class={`minor ${tone}`}>{title.replace(/[.:]$/, '')}</td>
                  <td class="n">{rate(perSecond)}</td>
                  <td class="n">{unlessLost(row, count(lagOf(numbers)))}</td>
                </tr>
              )
            })}
          </tbody>
        </table>
      )}
    </Sheet>
  )
}

/**
 * @param totalOf returns a row's key and its record counter
 * @returns the top rows by locally measured rate, falling back to the rate that nodes report
 */
function useBusiest<Row extends { readonly rate: number; readonly partitionsMissing: number }>(
  rows: readonly Row[] | undefined,
  atMs: number,
  totalOf: (row: Row) => readonly [key: string, total: string],
): readonly { readonly row: Row; readonly perSecond: number | undefined }[] {
  const rates = useRowRates(rows ?? [], atMs, totalOf)
  return (rows ?? [])
    .map(row => ({ row, perSecond: rates[totalOf(row)[0]] ?? (row.rate || undefined) }))
    .sort((a, b) => (b.perSecond ?? 0) - (a.perSecond ?? 0))
    .slice(0, SHOWN)
}
