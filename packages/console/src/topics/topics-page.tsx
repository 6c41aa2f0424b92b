/** The page that lists and creates topics. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call, route } from '../base/call.ts'
import { link } from '../base/link.ts'
import { go, type Place } from '../base/place.ts'
import { about, count, counted, duration, durationWord, rate, size } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { useRowRates } from '../base/use-rates.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { Filter, Pages, RowTable, rowPage, unlessLost } from '../parts/row-list.tsx'
import { useSeesAllTopics } from '../parts/session.tsx'
import { Field, Freshness, Title } from '../parts/sheet.tsx'
import { KeysField } from './keys-field.tsx'
import { keptText, RetentionFields, type RetentionInput, retentionOf, type TopicRow } from './retention.tsx'

const POLL_MS = 5_000

export function TopicsPage({ place }: { readonly place: Place }): VNode {
  const [isCreating, setCreating] = useState(place.query.get('create') === 'yes')
  return (
    <>
      <Title actions={<Button onClick={() => setCreating(true)}>Create a topic…</Button>}>Topics</Title>
      <section class="sheet" aria-label="Topics">
        <div class="head">
          <Filter place={place} label="Filter by name" />
        </div>
        <TopicList place={place} />
      </section>
      {isCreating && <CreateDialog onClose={() => setCreating(false)} />}
    </>
  )
}

export function TopicList({ place }: { readonly place: Place }): VNode {
  const page = rowPage(place)
  const polled = usePoll(
    signal => call('ConsoleService', 'listTopicRows', { page }, signal),
    JSON.stringify(page),
    POLL_MS,
  )
  const rows = polled.data?.topics ?? []
  const rates = useRowRates(rows, polled.atMs, ({ name, appended }) => [name, appended])
  const columns = [
    { title: 'Topic', order: 'name' },
    { title: 'Records', order: 'records', isNumber: true, isDescending: true },
    { title: 'Size', order: 'bytes', isNumber: true, isDescending: true, isMinor: true },
    { title: 'Appended', order: 'rate', isNumber: true, isDescending: true },
    { title: 'Newest', order: 'newest', isNumber: true, isDescending: true, isMinor: true },
    { title: 'Groups', order: 'groups', isNumber: true, isDescending: true, isMinor: true },
    { title: 'Kept', isMinor: true },
  ]
  return (
    <>
      <Freshness {...polled} />
      {polled.data !== undefined && rows.length === 0 && <NoTopics isFiltered={page.filter !== ''} />}
      {rows.length > 0 && (
        <RowTable place={place} columns={columns}>
          {rows.map(row => (
            <tr key={row.name}>
              <td>
                <a data-row href={link(['topics', row.name])}>
                  {row.name}
                </a>
                <LostLink row={row} />
              </td>
              <td class="n">{unlessLost(row, about(row.records))}</td>
              <td class="n minor">{unlessLost(row, size(row.bytes))}</td>
              <td class="n">{rate(rates[row.name])}</td>
              <td class="n minor">
                {row.newestTime === undefined ? '–' : `${duration(nowMs() - Number(row.newestTime))} ago`}
              </td>
              <td class="n minor">{count(row.groups)}</td>
              <td class="minor">{keptText(row.config!)}</td>
            </tr>
          ))}
        </RowTable>
      )}
      <Pages place={place} total={polled.data?.total ?? 0} />
    </>
  )
}

/** A link to a topic's leaderless partitions, shown after its name. */
export function LostLink({ row: { name, partitionsMissing } }: { readonly row: TopicRow }): VNode | null {
  if (partitionsMissing === 0) return null
  return (
    <>
      {' '}
      <a class="bad lost" href={link(['topics', name, 'partitions'])}>
        no leader for {counted(partitionsMissing, 'partition')}
      </a>
    </>
  )
}

function CreateDialog({ onClose }: { readonly onClose: () => void }): VNode {
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState('3')
  const [keys, setKeys] = useState(false)
  const [retention, setRetention] = useState<RetentionInput>({
    kind: 'age',
    age: '0',
    size: '',
    cleanupPolicy: 'delete',
    keep: 'all',
  })
  const settings = retentionOf(retention)
  const { cleanupPolicy } = retention
  const flags = [
    ...(keys ? ['--keys'] : []),
    ...retentionFlags(retention),
    ...(cleanupPolicy === 'delete' ? [] : ['--cleanup-policy', cleanupPolicy]),
    ...(retention.keep === 'all' ? [] : ['--keep', retention.keep]),
  ]
  const later = keys
    ? 'With an index by key there can be no more: choose 12 where growth is likely.'
    : 'There can be more later, not fewer.'
  const missing = name === '' ? 'it needs a name' : settings === undefined ? 'a value cannot be read' : undefined
  return (
    <FormDialog
      title="Create a topic"
      action="Create"
      missing={missing}
      command={['topics', 'create', name || 'NAME', '--partitions', partitions, ...flags]}
      onSubmit={async () => {
        await route('POST', 'topics', { name, partitions: Number(partitions), keys, ...settings })
        go(link(['topics', name]))
      }}
      onClose={onClose}
    >
      <Field label="Name" value={name} onInput={setName} placeholder="orders" required />
      <Field
        label="Partitions"
        value={partitions}
        onInput={setPartitions}
        hint={`Records of one partition are in order. ${later}`}
      />
      <KeysField value={keys} onChange={setKeys} />
      <RetentionFields value={retention} onChange={setRetention} />
    </FormDialog>
  )
}

function retentionFlags({ kind, age, size: bytes }: RetentionInput): string[] {
  if (kind === 'consumed') return ['--retention', kind]
  return [
    ...(age.trim() === '0' ? [] : ['--retention', durationWord(age)]),
    ...(bytes.trim() === '' ? [] : ['--retention-bytes', bytes.trim()]),
  ]
}

function NoTopics({ isFiltered }: { readonly isFiltered: boolean }): VNode {
  const none = useSeesAllTopics() ? 'No topics yet. Create one to append records.' : 'No topics that you may see.'
  return <p class="empty">{isFiltered ? 'No topic matches.' : none}</p>
}
