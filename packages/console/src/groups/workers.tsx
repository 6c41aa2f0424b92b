/** Lists a consumer group's workers and the records that each holds. */
import { LONG_MS } from '@millrace/proto/group-health'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { visible } from '../base/bytes.ts'
import { call, pathOf, route } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted, duration, named, rate } from '../base/quantities.ts'
import { clock, nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { useRates } from '../base/use-rates.ts'
import { ActionButton } from '../parts/button.tsx'
import { Dialog } from '../parts/dialog.tsx'
import { ACTIONS, Heads } from '../parts/heads.tsx'
import { Report } from '../parts/report.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import type { Described, GroupName } from './group-name.ts'

const WORKER_COLUMNS = [
  { title: 'Worker' },
  { title: 'Has', isNumber: true },
  { title: 'Done', isNumber: true },
  { title: 'Longest', isNumber: true },
]

const RECORD_COLUMNS = [{ title: 'Record' }, { title: 'Progress' }, { title: 'For', isNumber: true }, ACTIONS]

interface Worker {
  readonly id: string
  readonly name: string
  readonly address: string
  readonly identity: string
  readonly isConnected: boolean
  /** The partitions assigned to a Kafka consumer. Undefined for other workers. */
  readonly partitions: readonly number[] | undefined
  readonly handedOut: number
  readonly done: number
  readonly heldSince: number | undefined
  readonly joinedTime: number | undefined
}

interface WorkersProps {
  readonly name: GroupName
  readonly described: Described
  readonly atMs: number
  readonly missing: Missing
}

const SHOWN = 8

export function Workers({ name, described, atMs, missing }: WorkersProps): VNode {
  const workers = workersOf(described)
  const rates = useRates(Object.fromEntries(workers.map(({ id, done }) => [id, done])), atMs)
  const [isWhole, setWhole] = useState(false)
  const [chosen, setChosen] = useState<string>()
  const worker = workers.find(({ id }) => id === chosen)
  return (
    <Sheet title="Who has records" note={counted(workers.length, 'worker')}>
      {workers.length === 0 ? (
        <NoWorkers name={name} />
      ) : (
        <table>
          <Heads columns={WORKER_COLUMNS} />
          <tbody>
            {workers.slice(0, isWhole ? undefined : SHOWN).map(each => (
              <tr key={each.id}>
                <td class="code cut">
                  <button type="button" class="link" data-row onClick={() => setChosen(each.id)}>
                    {visible(each.name) || each.id}
                  </button>
                  {!each.isConnected && <span class="warn"> gone</span>}
                  {each.partitions !== undefined && <span class="soft"> Kafka</span>}
                </td>
                <td class="n">{each.partitions === undefined ? count(each.handedOut) : '–'}</td>
                <td class="n">{each.partitions === undefined ? rate(rates[each.id]) : '–'}</td>
                <td class={isLong(each) ? 'n warn' : 'n'}>
                  {each.heldSince === undefined ? '–' : duration(nowMs() - each.heldSince)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {workers.length > SHOWN && !isWhole && (
        <p class="empty">
          <button type="button" class="link" onClick={() => setWhole(true)}>
            Show all {count(workers.length)}
          </button>
        </p>
      )}
      {worker !== undefined && (
        <WorkerDialog name={name} worker={worker} missing={missing} onClose={() => setChosen(undefined)} />
      )}
    </Sheet>
  )
}

function isLong({ heldSince }: Worker): boolean {
  return heldSince !== undefined && nowMs() - heldSince > LONG_MS
}

/** Merges each worker's data across partitions. Workers that have held a record longest come first. */
function workersOf({ partitions, kafkaMembers }: Described): Worker[] {
  const ofKafka = new Map(kafkaMembers.map(member => [member.member, member.partitions]))
  const members = Map.groupBy(
    [...partitions.flatMap(partition => partition.members), ...kafkaMembers],
    ({ member }) => member,
  )
  return [...members]
    .map(([id, parts]): Worker => {
      const times = (read: (part: (typeof parts)[number]) => string | undefined): number | undefined => {
        const known = parts.map(read).flatMap(time => (time === undefined ? [] : [Number(time)]))
        return known.length === 0 ? undefined : Math.min(...known)
      }
      const info = parts.find(part => part.info !== undefined)?.info
      return {
        id,
        name: info?.name ?? '',
        address: info?.address ?? '',
        identity: info?.identity ?? '',
        isConnected: parts.some(({ connected }) => connected),
        partitions: ofKafka.get(id),
        handedOut: parts.reduce((sum, { handedOut }) => sum + handedOut, 0),
        done: parts.reduce((sum, { done }) => sum + Number(done), 0),
        heldSince: times(({ heldSince }) => heldSince),
        joinedTime: times(({ joinedTime }) => joinedTime),
      }
    })
    .sort(
      (a, b) => (a.heldSince ?? Number.POSITIVE_INFINITY) - (b.heldSince ?? Number.POSITIVE_INFINITY) || compare(a, b),
    )
}

function compare(a: Worker, b: Worker): number {
  return a.name < b.name ? -1 : Number(a.name > b.name)
}

function NoWorkers({ name: { topic, group } }: { readonly name: GroupName }): VNode {
  const code = `import { connect, json } from 'millrace'

connect('${location.origin}')
  .topic(${JSON.stringify(topic)}, { value: json() })
  .consume({ group: ${JSON.stringify(group)} })
  .run(({ value }) => console.log(value))`
  return (
    <div class="empty">
      <p>Nobody works for this group. This is a worker:</p>
      <pre>{code}</pre>
    </div>
  )
}

function withoutRecords({ partitions }: Worker): string {
  if (partitions === undefined) return 'It has no records now.'
  if (partitions.length === 0) return 'This Kafka consumer has no partition of the topic now.'
  return `This Kafka consumer reads ${named('partition', partitions)}.`
}

interface WorkerDialogProps {
  readonly name: GroupName
  readonly worker: Worker
  readonly missing: Missing
  readonly onClose: () => void
}

function WorkerDialog({ name: { topic, group }, worker, missing, onClose }: WorkerDialogProps): VNode {
  const { id, name, address, identity, joinedTime } = worker
  const polled = usePoll(
    signal =>
      call(
        'GroupService',
        'listOpenRecords',
        { topic, group, state: 'OPEN_RECORD_STATE_HANDED_OUT', member: id, size: 100 },
        signal,
      ),
    id,
  )
  const records = polled.data?.records ?? []
  const takeBack = async (body: object): Promise<void> => {
    await route('POST', `topics/${pathOf(topic)}/groups/${pathOf(group)}/take-back`, { member: Number(id), ...body })
    polled.reload()
  }
  const needs = missing('manage')
  return (
    <Dialog title={visible(name) || `Worker ${id}`} onClose={onClose} wide>
      <p class="soft identity">
        {[
          address && `from ${address}`,
          identity && `as ${visible(identity)}`,
          joinedTime && `since ${clock(joinedTime)}`,
        ]
          .filter(Boolean)
          .join(', ')}
      </p>
      <Freshness {...polled} />
      {polled.data !== undefined && records.length === 0 && <p class="empty">{withoutRecords(worker)}</p>}
      {records.length > 0 && (
        <>
          <p>
            Others get what you take back. The <code>signal</code> of its handler fires, and its result does not count.
            A handler that ignores it keeps its place in the worker, until you restart that.
          </p>
          <table>
            <Heads columns={RECORD_COLUMNS} />
            <tbody>
              {records.map(({ partition, record, since, report }) => (
                <tr key={`${partition}:${record!.offset}`}>
                  <td class="code">
                    <a href={link(['topics', topic], { record: `${partition}:${record!.offset}` })}>
                      {partition} : {count(record!.offset)}
                    </a>
                  </td>
                  <td>
                    <Report report={report} />
                  </td>
                  <td class="n">{since === undefined ? '' : duration(nowMs() - Number(since))}</td>
                  <td class="n">
                    <ActionButton
                      missing={needs}
                      onClick={() => takeBack({ partition, offsets: [Number(record!.offset)] })}
                    >
                      Take back
                    </ActionButton>
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </>
      )}
      <div class="actions">
        {records.length > 1 && (
          <ActionButton missing={needs} onClick={() => takeBack({})}>
            Take all back
          </ActionButton>
        )}
        <button type="button" class="main" onClick={onClose}>
          Close
        </button>
      </div>
    </Dialog>
  )
}
