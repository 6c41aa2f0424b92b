/** The table of records that a search has found. */
import type { VNode } from 'preact'
import { count } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import { Heads } from '../parts/heads.tsx'
import { type FoundRecord, keyText, nameOf, valueText } from './record-text.ts'

const COLUMNS = [{ title: 'Appended' }, { title: 'Record' }, { title: 'Key', isMinor: true }, { title: 'Value' }]

interface RecordTableProps {
  readonly records: readonly FoundRecord[]
  readonly terms: readonly string[]
  /** The selected record's `partition:offset`. */
  readonly chosen: string
  readonly onChoose: (name: string) => void
}

export function RecordTable({ records, terms, chosen, onChoose }: RecordTableProps): VNode {
  if (records.length === 0) return <p class="empty">No records.</p>
  return (
    <table>
      <Heads columns={COLUMNS} />
      <tbody>
        {records.map(found => {
          const { partition, record } = found
          const name = nameOf(partition, record!.offset)
          return (
            <tr key={name} aria-current={name === chosen || undefined} onClick={() => onChoose(name)}>
              <td class="time">{clock(record!.timestamp, 'ms')}</td>
              <td class="code">
                <button type="button" class="link" data-row onClick={() => onChoose(name)}>
                  {partition} : {count(record!.offset)}
                </button>
              </td>
              <td class="code cut minor">{keyText(record!.key)}</td>
              <td class={found.record!.isControl ? 'soft cut wide' : 'code cut wide'}>
                <Marked text={valueText(found)} terms={terms} />
              </td>
            </tr>
          )
        })}
      </tbody>
    </table>
  )
}

/** Characters of context before the first match. Earlier text is cut, so that the match is visible. */
const BEFORE = 8

function Marked({ text, terms }: { readonly text: string; readonly terms: readonly string[] }): VNode {
  const lower = text.toLowerCase()
  const term = terms.find(each => lower.includes(each.toLowerCase()))
  if (term === undefined || lower.length !== text.length) return <>{text.slice(0, 500)}</>
  const at = lower.indexOf(term.toLowerCase())
  const start = at > 2 * BEFORE ? at - BEFORE : 0
  return (
    <>
      {start > 0 && '…'}
      {text.slice(start, at)}
      <mark>{text.slice(at, at + term.length)}</mark>
      {text.slice(at + term.length, at + 500)}
    </>
  )
}
