/** Table header components. */
import type { VNode } from 'preact'

export interface HeadedColumn {
  readonly title: string
  readonly isNumber?: boolean
  /** Hides the column on phones. */
  readonly isMinor?: boolean
  /** Shows the column's title only to screen readers. */
  readonly isUnseen?: boolean
}

/** The trailing column for a row's action buttons. */
export const ACTIONS: HeadedColumn = { title: 'Actions', isNumber: true, isUnseen: true }

export function Heads({ columns }: { readonly columns: readonly HeadedColumn[] }): VNode {
  return (
    <thead>
      <tr>
        {columns.map(column => (
          <PlainHead key={column.title} column={column} />
        ))}
      </tr>
    </thead>
  )
}

export function PlainHead({ column }: { readonly column: HeadedColumn }): VNode {
  return (
    <th scope="col" class={headClass(column)}>
      {column.isUnseen === true ? <span class="unseen">{column.title}</span> : column.title}
    </th>
  )
}

export function headClass({ isNumber = false, isMinor = false }: HeadedColumn): string {
  return `${isNumber ? 'n' : ''} ${isMinor ? 'minor' : ''}`.trim()
}
