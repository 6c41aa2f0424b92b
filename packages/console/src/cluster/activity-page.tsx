/** The Activity page: recent operator actions and node events. */
import type { VNode } from 'preact'
import { visible } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import type { Place } from '../base/place.ts'
import { named } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { Heads } from '../parts/heads.tsx'
import { Filter } from '../parts/row-list.tsx'
import { Freshness, Title } from '../parts/sheet.tsx'

const COLUMNS = [
  { title: 'Time' },
  { title: 'What' },
  { title: 'Who' },
  { title: 'Node', isNumber: true, isMinor: true },
]

const SHOWN = 200

export function ActivityPage({ place }: { readonly place: Place }): VNode {
  const filter = place.query.get('filter') ?? ''
  const polled = usePoll(signal => call('ConsoleService', 'listEvents', { filter }, signal), filter, 5_000)
  const events = polled.data?.events ?? []
  // A node that does not answer keeps its events to itself.
  const source = polled.data === undefined ? '' : `From ${named('node', polled.data.nodes)}. `
  return (
    <>
      <Title>Activity</Title>
      <section class="sheet" aria-label="Activity">
        <div class="head">
          <Filter place={place} label="Filter by topic, group or who" />
          <span class="soft">{source}Nodes remember it until they are restarted.</span>
        </div>
        <Freshness {...polled} />
        {polled.data !== undefined && events.length === 0 && <p class="empty">Nothing has happened.</p>}
        {events.length > 0 && (
          <div class="scroll">
            <table>
              <Heads columns={COLUMNS} />
              <tbody>
                {events.slice(0, SHOWN).map(({ time, node, message, identity, username, address, topic, group }) => (
                  <tr key={`${time} ${node} ${message}`}>
                    <td class="time">{clock(time)}</td>
                    <td class="identity">
                      {topic === '' ? (
                        visible(message)
                      ) : (
                        <a data-row href={link(group === '' ? ['topics', topic] : ['groups', topic, group])}>
                          {visible(message)}
                        </a>
                      )}
                    </td>
                    <td class="identity">
                      {visible(username || identity)} <span class="soft">{address}</span>
                      {username && <p class="soft minor">{visible(identity)}</p>}
                    </td>
                    <td class="n minor">{node}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
        )}
      </section>
    </>
  )
}
