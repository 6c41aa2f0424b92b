/** The checkbox that enables a topic's key index. */
import type { VNode } from 'preact'

interface KeysFieldProps {
  readonly value: boolean
  readonly onChange: (value: boolean) => void
}

export function KeysField({ value, onChange }: KeysFieldProps): VNode {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={event => onChange(event.currentTarget.checked)} />
      Index by key
    </label>
  )
}
