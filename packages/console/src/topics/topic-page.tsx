/** The page of one topic: records, partitions, consumer groups, scheduled records, flows and settings. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import type { Place } from '../base/place.ts'
import { about, aboutRecords, counted, size } from '../base/quantities.ts'
import { usePoll } from '../base/use-poll.ts'
import { FlowsView } from '../flows/flows-view.tsx'
import { GroupList } from '../groups/groups-page.tsx'
import { Button } from '../parts/button.tsx'
import { useMissing } from '../parts/session.tsx'
import { Freshness, Title } from '../parts/sheet.tsx'
import { AppendDialog } from '../records/append-dialog.tsx'
import { RecordsView } from '../records/records-view.tsx'
import { StreamsView } from '../streams/streams-view.tsx'
import { OutboxNotice } from './outbox-notice.tsx'
import { PartitionsView } from './partitions-view.tsx'
import { keptText } from './retention.tsx'
import { ScheduledView } from './scheduled-view.tsx'
import { TopicSettingsDialog } from './topic-settings.tsx'
import { LostLink } from './topics-page.tsx'

const VIEWS = {
  '': 'Records',
  streams: 'Streams',
  partitions: 'Partitions',
  groups: 'Groups',
  scheduled: 'Scheduled',
  flows: 'Flows',
} as const

export function TopicPage({ place }: { readonly place: Place }): VNode {
  const [, topic = '', tab = ''] = place.path
  // Links that earlier versions gave out say `later`.
  const view = tab === 'later' ? 'scheduled' : tab
  const polled = usePoll(signal => call('ConsoleService', 'listTopicRows', { topic }, signal), topic, 5_000)
  const missing = useMissing(topic)
  const [dialog, setDialog] = useState<'append' | 'settings'>()
  const row = polled.data?.topics[0]
  const close = (): void => {
    setDialog(undefined)
    polled.reload()
  }
  const actions = (
    <>
      <Button missing={missing('append')} onClick={() => setDialog('append')}>
        Append…
      </Button>
      <Button onClick={() => setDialog('settings')}>Settings</Button>
    </>
  )
  const facts = row !== undefined && [
    counted(row.config!.partitions, 'partition'),
    ...(row.partitionsMissing === 0 ? [aboutRecords(row.records), size(row.bytes)] : []),
    `kept ${keptText(row.config!)}`,
    ...(row.config!.keys ? ['index by key'] : []),
  ]
  return (
    <>
      <Title actions={row !== undefined && actions} state={row?.partitionsMissing ? <LostLink row={row} /> : undefined}>
        {topic} {facts && <small class="soft">{facts.join(' · ')}</small>}
      </Title>
      <Freshness {...polled} />
      {polled.data !== undefined && row === undefined && <p>There is no topic {topic}, or you may not see it.</p>}
      {row !== undefined && (
        <>
          <OutboxNotice topic={topic} />
          <nav class="tabs" aria-label="Parts of the topic">
            {Object.entries(VIEWS)
              .filter(([name]) => name !== 'streams' || row.config!.keys)
              .map(([name, title]) => (
                <a
                  key={name}
                  href={link(name === '' ? ['topics', topic] : ['topics', topic, name])}
                  aria-current={name === view ? 'page' : undefined}
                >
                  {title}
                  {name === 'groups' && ` ${row.groups}`}
                  {name === 'scheduled' && row.scheduled !== '0' && ` ${about(row.scheduled)}`}
                </a>
              ))}
          </nav>
          {view === '' &&
            (missing('read') === undefined ? (
              <RecordsView
                key={topic}
                topic={topic}
                partitions={row.config!.partitions}
                hasIndex={row.config!.keys === true}
                place={place}
                missing={missing}
              />
            ) : (
              <p class="soft">Records: {missing('read')}</p>
            ))}
          {view === 'streams' && <StreamsView topic={topic} place={place} missing={missing} />}
          {view === 'partitions' && <PartitionsView topic={topic} missing={missing} />}
          {view === 'groups' && (
            <section class="sheet" aria-label="Groups of the topic">
              <GroupList place={place} topic={topic} />
            </section>
          )}
          {view === 'scheduled' && <ScheduledView topic={topic} missing={missing} />}
          {view === 'flows' && <FlowsView topic={topic} place={place} missing={missing} />}
          {!(view in VIEWS) && <p>A topic has no page {view}.</p>}
        </>
      )}
      {dialog === 'append' && <AppendDialog topic={topic} onClose={close} />}
      {dialog === 'settings' && (
        <TopicSettingsDialog topic={topic} config={row!.config!} missing={missing('manage')} onClose={close} />
      )}
    </>
  )
}
