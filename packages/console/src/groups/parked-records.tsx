/** Lists parked records by failure reason, with buttons to retry or drop them. */

import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { visible } from '../base/bytes.ts'
import { call, pathOf, route } from '../base/call.ts'
import { link } from '../base/link.ts'
import { count, counted, duration } from '../base/quantities.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { ActionButton, Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { Heads } from '../parts/heads.tsx'
import type { Missing } from '../parts/session.tsx'
import { Freshness, Sheet } from '../parts/sheet.tsx'
import { type Warned, Warnings } from '../parts/warnings.tsx'
import { type FoundRecord, keyText, nameOf, valueText } from '../records/record-text.ts'
import type { GroupName } from './group-name.ts'
import { listParked, listWithoutReason, type Parked, reasonsOf } from './list-parked.ts'

const COLUMNS = [
  { title: 'Select', isUnseen: true },
  { title: 'Record' },
  { title: 'Key' },
  { title: 'Value', isMinor: true },
  { title: 'Attempts', isNumber: true, isMinor: true },
  { title: 'Parked', isNumber: true },
]

interface ParkedRecordsProps {
  readonly name: GroupName
  readonly parked: number
  readonly missing: Missing
}

const POLL_MS = 5_000
/** Number of records initially shown for each failure reason. */
const SHOWN = 3
/** Number of parked records that a partial retry covers, or that an expanded list shows. */
const PORTION = 100

export function ParkedRecords({ name, parked, missing }: ParkedRecordsProps): VNode {
  const { topic, group } = name
  const polled = usePoll(
    async signal => {
      const seenMs = nowMs()
      const page = await listParked(name, '', signal)
      return {
        ...page,
        reasons: await reasonsOf(page, parked, () => listWithoutReason(name, 1, { signal })),
        seenMs,
        values: await valuesOf(topic, page.records, missing, signal),
      }
    },
    `${topic}/${group} ${parked > 0} ${missing('read')}`,
    POLL_MS,
  )
  const [reasons, setReasons] = useState<ReadonlySet<string>>(new Set())
  const [records, setRecords] = useState<ReadonlySet<string>>(new Set())
  const [isDropping, setDropping] = useState(false)
  const [warnings, setWarnings] = useState<readonly string[]>([])
  const { data } = polled
  const known = data?.reasons ?? []
  const selected = new Selection(known, reasons, records)
  const release = async (how: 'retry' | 'drop', max?: number): Promise<void> => {
    const unnamed = selected.hasUnnamed
      ? await listWithoutReason(name, max ?? Number.POSITIVE_INFINITY, { needsAll: true })
      : []
    setWarnings([])
    for (const body of selected.requests(data!.seenMs, unnamed, max)) {
      const answer = await route<Warned>('POST', `topics/${pathOf(topic)}/groups/${pathOf(group)}/${how}`, body)
      setWarnings(earlier => [...earlier, ...(answer.warnings ?? [])])
    }
    setReasons(new Set())
    setRecords(new Set())
    polled.reload()
  }
  const needs = selected.size === 0 ? 'select records first' : missing('manage')
  const actions = parked > 0 && (
    <>
      <Button kind="danger" missing={needs} onClick={() => setDropping(true)}>
        Drop…
      </Button>
      {selected.isLong && (
        <ActionButton missing={needs} onClick={() => release('retry', PORTION)}>
          Retry the first {PORTION}
        </ActionButton>
      )}
      <ActionButton kind="main" missing={needs} onClick={() => release('retry')}>
        Retry {selected.size > 0 ? count(selected.size) : ''}
      </ActionButton>
    </>
  )
  const causes = known.length === 0 ? '' : `, for ${counted(known.length, 'reason')}`
  const note = parked === 0 ? undefined : count(parked) + causes
  return (
    <Sheet title="Parked records" note={note} actions={actions || undefined}>
      <Warnings texts={warnings} />
      {parked === 0 ? (
        <p class="empty">None. A record is parked when it has failed as often as the settings allow.</p>
      ) : (
        <Freshness {...polled} />
      )}
      {parked > 0 && data !== undefined && (
        <table class="parked">
          <Heads columns={COLUMNS} />
          {groupsOf(data.records, known).map(reason => (
            <Reason
              key={reason.text}
              name={name}
              reason={reason}
              values={data.values}
              missing={missing}
              isSelected={reasons.has(reason.text)}
              selected={records}
              onReason={() => setReasons(toggled(reasons, reason.text))}
              onRecord={record => setRecords(toggled(records, record))}
            />
          ))}
        </table>
      )}
      {isDropping && (
        <FormDialog
          title={`Drop ${counted(selected.size, 'record')}`}
          action="Drop"
          isDangerous
          missing={missing('manage')}
          command={selected.options && ['groups', 'drop', topic, group, ...selected.options]}
          onSubmit={() => release('drop')}
          onClose={() => setDropping(false)}
        >
          <p>
            {group} never gets {selected.size === 1 ? 'it' : 'them'} again. The records stay in {topic}, where other
            groups and searches find them.
          </p>
        </FormDialog>
      )}
    </Sheet>
  )
}

function toggled(all: ReadonlySet<string>, one: string): ReadonlySet<string> {
  return all.has(one) ? new Set([...all].filter(other => other !== one)) : new Set([...all, one])
}

/** The selected parked records: whole failure reasons, plus individual records. */
class Selection {
  readonly #reasons: readonly string[]
  readonly #records: readonly string[]
  readonly size: number
  readonly isLong: boolean
  /** Whether all parked records without a failure reason are selected. */
  readonly hasUnnamed: boolean

  constructor(
    known: readonly { readonly error: string; readonly records: number }[],
    reasons: ReadonlySet<string>,
    records: ReadonlySet<string>,
  ) {
    const chosen = known.filter(({ error }) => reasons.has(error))
    this.#reasons = chosen.map(({ error }) => error).filter(error => error !== '')
    this.hasUnnamed = this.#reasons.length < chosen.length
    this.#records = [...records]
    const ofReasons = chosen.reduce((sum, reason) => sum + reason.records, 0)
    this.size = ofReasons + records.size
    this.isLong = records.size === 0 && chosen.length === 1 && ofReasons > PORTION
  }

  /** CLI options that select the same records. Undefined if one command cannot express the selection. */
  get options(): readonly string[] | undefined {
    const [reason, record] = [this.#reasons[0], this.#records[0]]
    if (this.hasUnnamed || this.#reasons.length + this.#records.length !== 1) return undefined
    if (reason !== undefined) return ['--reason', reason]
    const [partition, offset] = record!.split(':')
    return ['--partition', partition!, '--offset', offset!]
  }

  /** Builds the retry or drop request bodies. Excludes records that were parked after the list was fetched. */
  requests(seenMs: number, unnamed: readonly Parked[], max?: number): object[] {
    const seen = unnamed.filter(({ since = 0 }) => Number(since) < seenMs)
    const names = new Set([...this.#records, ...seen.map(({ partition, record }) => nameOf(partition, record!.offset))])
    const byPartition = Map.groupBy(names, record => record.split(':')[0]!)
    return [
      ...this.#reasons.map(reason => ({ reason, parkedBefore: Math.floor(seenMs), ...(max !== undefined && { max }) })),
      ...Array.from(byPartition, ([partition, records]) => {
        return { partition: Number(partition), offsets: records.map(record => Number(record.split(':')[1])) }
      }),
    ]
  }
}

interface ParkedReason {
  /** The failure reason, with most numbers replaced by `#`. Empty if none was given. */
  readonly text: string
  readonly count: number
  readonly records: readonly Parked[]
}

function groupsOf(
  records: readonly Parked[],
  reasons: readonly { readonly error: string; readonly records: number }[],
): ParkedReason[] {
  return reasons.map(({ error, records: all }) => {
    // Nodes replace numbers in a failure reason with `#`, except codes as in `HTTP 404`, so match by pattern.
    const pattern = new RegExp(`^${error.replaceAll(/[^\w#]/g, '\\$&').replaceAll('#', '(?:\\d+|#)')}$`)
    return { text: error, count: all, records: records.filter(({ record }) => pattern.test(record!.error)) }
  })
}

interface ReasonProps {
  readonly name: GroupName
  readonly reason: ParkedReason
  readonly values: ReadonlyMap<string, FoundRecord>
  readonly missing: Missing
  readonly isSelected: boolean
  readonly selected: ReadonlySet<string>
  readonly onReason: () => void
  readonly onRecord: (record: string) => void
}

function Reason(props: ReasonProps): VNode {
  const { name, reason, values, missing, isSelected, selected, onReason, onRecord } = props
  const [isOpen, setOpen] = useState(false)
  const all = usePoll(
    async signal => {
      if (!isOpen) return undefined
      const records =
        reason.text === ''
          ? await listWithoutReason(name, PORTION, { signal })
          : (await listParked(name, reason.text, signal)).records
      return { records, values: await valuesOf(name.topic, records, missing, signal) }
    },
    `${isOpen} ${reason.text} ${reason.count}`,
    0,
  )
  const records = isOpen ? (all.data?.records ?? reason.records) : reason.records.slice(0, SHOWN)
  const maySee = missing('read') === undefined || missing('consume') === undefined
  const shown = visible(reason.text).trim() || (maySee ? 'no reason given' : 'reasons need the permission read')
  return (
    <tbody>
      <tr class="reason">
        <td>
          <input type="checkbox" aria-label={`All with: ${shown}`} checked={isSelected} onChange={onReason} />
        </td>
        <td colSpan={5}>
          {shown} <span class="soft">· {counted(reason.count, 'record')}</span>
        </td>
      </tr>
      {records.map(parked => (
        <ParkedRow
          key={nameOf(parked.partition, parked.record!.offset)}
          topic={name.topic}
          parked={parked}
          found={(all.data?.values ?? values).get(nameOf(parked.partition, parked.record!.offset))}
          isSelected={isSelected || selected.has(nameOf(parked.partition, parked.record!.offset))}
          isFixed={isSelected}
          onSelect={onRecord}
        />
      ))}
      {!isOpen && reason.count > records.length && (
        <tr>
          <td />
          <td colSpan={5}>
            <button type="button" class="link" onClick={() => setOpen(true)}>
              Show {reason.count > PORTION ? `the first ${PORTION}` : `all ${count(reason.count)}`}
            </button>
          </td>
        </tr>
      )}
    </tbody>
  )
}

function ParkedRow(props: {
  readonly topic: string
  readonly parked: Parked
  readonly found: FoundRecord | undefined
  readonly isSelected: boolean
  readonly isFixed: boolean
  readonly onSelect: (record: string) => void
}): VNode {
  const { topic, parked, found, isSelected, isFixed, onSelect } = props
  const { partition, since } = parked
  const { offset, attempts, deaths } = parked.record!
  const name = nameOf(partition, offset)
  return (
    <tr>
      <td>
        <input
          type="checkbox"
          aria-label={`Record ${name}`}
          checked={isSelected}
          disabled={isFixed}
          onChange={() => onSelect(name)}
        />
      </td>
      <td class="code">
        <a data-row href={link(['topics', topic], { record: name })}>
          {partition} : {count(offset)}
        </a>
      </td>
      <td class="code cut">{found === undefined ? '' : keyText(found.record!.key)}</td>
      <td class="code cut minor">{found === undefined ? '' : valueText(found)}</td>
      <td class="n minor">{count(attempts + deaths)}</td>
      <td class="n">{since === undefined ? '' : `${duration(nowMs() - Number(since))} ago`}</td>
    </tr>
  )
}

/** Fetches the keys and truncated values of records, keyed by `partition:offset`. */
async function valuesOf(
  topic: string,
  records: readonly Parked[],
  missing: Missing,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, FoundRecord>> {
  if (missing('read') !== undefined || records.length === 0) return new Map()
  const places = records.map(({ partition, record }) => ({ partition, offset: record!.offset }))
  const answer = await call('ConsoleService', 'getRecords', { topic, records: places, valueBytesMax: 300 }, signal)
  return new Map(answer.records.map(found => [nameOf(found.partition, found.record!.offset), found]))
}
