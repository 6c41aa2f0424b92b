/** The page of one consumer group: backlog, workers and failed records. */
import { LONG_MS } from '@millrace/proto/group-health'
import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call, pathOf, route } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted, duration, named, rate } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { type Polled, usePoll } from '../base/use-poll.ts'
import { useRates } from '../base/use-rates.ts'
import { ActionButton, Button } from '../parts/button.tsx'
import { type Missing, useMissing } from '../parts/session.tsx'
import { Freshness, Title } from '../parts/sheet.tsx'
import { BlockedKeys } from './blocked-keys.tsx'
import { DeadLetters } from './dead-letters.tsx'
import { GroupChart } from './group-chart.tsx'
import type { Described, GroupName } from './group-name.ts'
import { GroupSettingsDialog } from './group-settings.tsx'
import { type GroupNumbers, type GroupRow, mayDelay, numbersOf, stateOf } from './group-state.ts'
import { JobOfKey } from './job-of-key.tsx'
import { MoveDialog } from './move-dialog.tsx'
import { ParkedRecords } from './parked-records.tsx'
import { WaitingRecords } from './waiting-records.tsx'
import { Workers } from './workers.tsx'

export function GroupPage({ topic, group }: GroupName): VNode {
  const name = { topic, group }
  const polled = usePoll(
    signal => call('GroupService', 'describeGroup', { ...name, withoutRecords: true }, signal),
    `${topic}/${group}`,
  )
  const { data, atMs } = polled
  const missing = useMissing(topic, group)
  const row = useRow(name, data !== undefined && mayDelay(data))
  const numbers = data && numbersOf(data, row)
  const rates = useRates(numbers?.missing === 0 ? { appended: numbers.appended, done: numbers.done } : undefined, atMs)
  const lost = data?.partitions.flatMap(({ partition, leaderNode }) => (leaderNode === 0 ? partition : [])) ?? []
  // If no partition has a leader, no worker is listed. Hide the list, since it would suggest an idle group.
  const isKnown = lost.length !== data?.partitions.length
  return (
    <>
      <GroupTitle name={name} polled={polled} missing={missing}>
        {numbers !== undefined && <StateLine numbers={numbers} rates={rates} />}
        {lost.length > 0 && <a href={link(['topics', topic, 'partitions'])}>See {named('partition', lost)}</a>}
      </GroupTitle>
      <Freshness {...polled} />
      {data !== undefined && numbers !== undefined && (
        <>
          {lost.length === 0 && <RecordStages topic={topic} numbers={numbers} rates={rates} />}
          <div class="two">
            <GroupChart name={name} numbers={numbers} atMs={atMs} />
            {isKnown && <Workers name={name} described={data} atMs={atMs} missing={missing} />}
          </div>
          {mayHaveBlockedKeys(data, numbers) && <BlockedKeys name={name} missing={missing} onChanged={polled.reload} />}
          {numbers.waiting > 0 && (
            <WaitingRecords name={name} waiting={numbers.waiting} missing={missing} onRetried={polled.reload} />
          )}
          {(lost.length === 0 || numbers.parked > 0) && (
            <ParkedRecords name={name} parked={numbers.parked} missing={missing} />
          )}
          <DeadLetters described={data} />
          {missing('read') === undefined && <JobOfKey name={name} />}
        </>
      )}
    </>
  )
}

function mayHaveBlockedKeys({ group, partitions }: Described, { open }: GroupNumbers): boolean {
  if (partitions.some(({ pausedKeys, parkedKeys }) => pausedKeys + parkedKeys > 0)) return true
  return group!.order !== 'CONSUMER_ORDER_PARTITION' && open > 0
}

/** Polls this consumer group's row in the group list. */
function useRow({ topic, group }: GroupName, isNeeded: boolean): GroupRow | undefined {
  const request = { topic, page: { filter: `${topic}/${group}` } }
  const { data } = usePoll(
    async signal => (isNeeded ? await call('ConsoleService', 'listGroupRows', request, signal) : undefined),
    `${topic}/${group} ${isNeeded}`,
    5_000,
  )
  return data?.groups.find(row => row.group!.group === group)
}

interface GroupTitleProps {
  readonly name: GroupName
  readonly polled: Polled<Described>
  readonly missing: Missing
  /** The consumer group's status line. */
  readonly children: ComponentChildren
}

function GroupTitle({ name, polled, missing, children }: GroupTitleProps): VNode {
  const { topic, group } = name
  const [dialog, setDialog] = useState<'move' | 'settings'>()
  const settings = polled.data?.group?.settings
  const isPaused = settings?.paused === true
  const pause = async (): Promise<void> => {
    await route('PATCH', `topics/${pathOf(topic)}/groups/${pathOf(group)}`, { paused: !isPaused })
    polled.reload()
  }
  const needs = missing('manage')
  const hasKafka = (polled.data?.kafkaMembers.length ?? 0) > 0
  const cannotPause = hasKafka && !isPaused ? 'Kafka consumers cannot be paused from here: stop them' : undefined
  const close = (): void => {
    setDialog(undefined)
    polled.reload()
  }
  const actions = (
    <>
      <ActionButton onClick={pause} missing={needs ?? cannotPause}>
        {isPaused ? 'Resume' : 'Pause'}
      </ActionButton>
      <Button onClick={() => setDialog('move')}>Move…</Button>
      <Button onClick={() => setDialog('settings')}>Settings</Button>
    </>
  )
  return (
    <>
      <Title actions={settings !== undefined && actions} state={children}>
        <a href={link(['topics', topic])}>{topic}</a> <span class="soft">→</span> {group}
      </Title>
      {dialog === 'move' && <MoveDialog name={name} hasKafka={hasKafka} missing={needs} onClose={close} />}
      {dialog === 'settings' && polled.data !== undefined && (
        <GroupSettingsDialog name={name} described={polled.data} missing={needs} onClose={close} />
      )}
    </>
  )
}

interface StateProps {
  readonly numbers: GroupNumbers
  readonly rates: { readonly appended?: number; readonly done?: number }
}

function StateLine({ numbers, rates }: StateProps): VNode {
  const { tone, title, text } = stateOf(numbers, rates, nowMs())
  return (
    <>
      <b class={tone}>{title}</b> {text}{' '}
    </>
  )
}

/** Shows a consumer group's records by stage: appended, queued, handed out and done. */
function RecordStages({ topic, numbers, rates }: StateProps & { readonly topic: string }): VNode {
  const { open, handedOut, oldestTime, heldSince, waiting, delayed, parked, removed, members } = numbers
  const heldMs = heldSince === undefined ? 0 : nowMs() - heldSince
  return (
    <section class="sheet race" aria-label="Where the records are">
      <div>
        <small class="soft">Appended</small>
        <strong>{rate(rates.appended)}</strong>
        <small class="soft">to {topic}</small>
      </div>
      <div>
        <small class="soft">Wait for a worker</small>
        <strong>{count(open)}</strong>
        <small class="soft">
          {delayed > waiting && `${count(delayed - waiting)} behind a record that waits`}
          {open > 0 && waiting === 0 && oldestTime !== undefined && `the oldest for ${duration(nowMs() - oldestTime)}`}
        </small>
      </div>
      <div>
        <small class="soft">Workers have</small>
        <strong>{count(handedOut)}</strong>
        <small class={heldMs > LONG_MS ? 'warn' : 'soft'}>{handedOut > 0 && `one for ${duration(heldMs)}`}</small>
      </div>
      <div>
        <small class="soft">Done</small>
        <strong>{rate(rates.done)}</strong>
        <small class="soft">by {counted(members, 'worker')}</small>
      </div>
      <div class="pools">
        <span>
          <b>{count(waiting)}</b> wait for another attempt
        </span>
        <span class={parked > 0 ? 'bad' : 'soft'}>
          <b>{count(parked)}</b> parked
        </span>
        <span class={removed > 0 ? 'warn' : 'soft'}>
          <b>{count(removed)}</b> removed by retention before they were done
        </span>
      </div>
    </section>
  )
}
