/** Console tables whose rows are filtered, sorted and paginated on the server. */
import type { ComponentChildren, VNode } from 'preact'
import { link } from '../base/link.ts'
import { type Place, replacePlace } from '../base/place.ts'
import { count } from '../base/quantities.ts'
import { type HeadedColumn, headClass, PlainHead } from './heads.tsx'

export const PAGE_SIZE = 100

export interface Column extends HeadedColumn {
  /** The column's sort key. Absent if the column is not sortable. */
  readonly order?: string
  /** Whether the first click on the column's header sorts in descending order. */
  readonly isDescending?: boolean
}

/** Reads a list's filter, sort order and page from the URL. */
export function rowPage({ query }: Place): { filter: string; order: string; offset: number; size: number } {
  const offset = Number(query.get('from') ?? 0) || 0
  return { filter: query.get('filter') ?? '', order: query.get('order') ?? '', offset, size: PAGE_SIZE }
}

/** Returns the current URL with some query parameters replaced. */
export function changed({ path, query }: Place, values: Readonly<Record<string, string | undefined>>): string {
  return link(path, { ...Object.fromEntries(query), ...values })
}

export function Filter({ place, label }: { readonly place: Place; readonly label: string }): VNode {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={place.query.get('filter') ?? ''}
      onInput={event => replacePlace(changed(place, { filter: event.currentTarget.value, from: undefined }))}
    />
  )
}

interface RowTableProps {
  readonly place: Place
  readonly columns: readonly Column[]
  readonly children: ComponentChildren
}

export function RowTable({ place, columns, children }: RowTableProps): VNode {
  const order = place.query.get('order') || 'name'
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            {columns.map(column => (
              <Head key={column.title} column={column} place={place} order={order} />
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  )
}

function Head({ column, place, order }: { column: Column; place: Place; order: string }): VNode {
  const { title, order: own, isDescending = false } = column
  if (own === undefined) return <PlainHead column={column} />
  const direction = order === own ? 'ascending' : order === `-${own}` ? 'descending' : undefined
  const first = isDescending ? `-${own}` : own
  const next = order === first ? (isDescending ? own : `-${own}`) : first
  return (
    <th scope="col" class={headClass(column)} aria-sort={direction ?? 'none'}>
      <a href={changed(place, { order: next, from: undefined })}>
        {title}
        {direction !== undefined && <span aria-hidden="true">{direction === 'ascending' ? ' ▴' : ' ▾'}</span>}
      </a>
    </th>
  )
}

/** Pagination links, with a label such as `101 to 200 of 1,000`. */
export function Pages({ place, total }: { readonly place: Place; readonly total: number }): VNode | null {
  const { offset } = rowPage(place)
  if (total <= PAGE_SIZE && offset === 0) return null
  return (
    <nav class="head" aria-label="More rows">
      <span class="soft">
        {count(offset + 1)} to {count(Math.min(total, offset + PAGE_SIZE))} of {count(total)}
      </span>
      {offset > 0 && <a href={changed(place, { from: String(Math.max(0, offset - PAGE_SIZE)) })}>Back</a>}
      {offset + PAGE_SIZE < total && <a href={changed(place, { from: String(offset + PAGE_SIZE) })}>More</a>}
    </nav>
  )
}

/**
 * Shows a dash instead of a total if some partitions did not respond, since a partial sum would look like data loss.
 */
export function unlessLost({ partitionsMissing }: { readonly partitionsMissing: number }, sum: string): string {
  return partitionsMissing === 0 ? sum : '–'
}
