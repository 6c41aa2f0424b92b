/** Layout components that most pages share. */
import type { ComponentChildren, VNode } from 'preact'
import { useId } from 'preact/hooks'
import { clock } from '../base/time.ts'
import type { Polled } from '../base/use-poll.ts'
import { Problem } from './button.tsx'

interface SheetProps {
  readonly title: string
  /** Secondary text next to the title. */
  readonly note?: ComponentChildren
  readonly actions?: ComponentChildren
  readonly children: ComponentChildren
}

export function Sheet({ title, note, actions, children }: SheetProps): VNode {
  const id = useId()
  return (
    <section class="sheet" aria-labelledby={id}>
      <div class="head">
        <h2 id={id}>{title}</h2>
        {note !== undefined && <span class="soft">{note}</span>}
        {actions !== undefined && <div class="end">{actions}</div>}
      </div>
      {children}
    </section>
  )
}

interface TitleProps {
  readonly children: ComponentChildren
  readonly actions?: ComponentChildren
  /** A status sentence shown with the title. */
  readonly state?: ComponentChildren
}

export function Title({ children, actions, state }: TitleProps): VNode {
  return (
    <div class="title">
      <h1>{children}</h1>
      {actions !== undefined && <div class="actions">{actions}</div>}
      {state !== undefined && <p>{state}</p>}
    </div>
  )
}

/** Shows whether polled data is loading, stale or failed. */
export function Freshness({ data, error, atMs, reload }: Polled<unknown>): VNode | null {
  if (error === undefined) return data === undefined ? <p class="soft wait">One moment …</p> : null
  return (
    <>
      {data !== undefined && <p class="warn">This is from {clock(atMs)}: no answer since.</p>}
      <Problem error={error} onRetry={reload} />
    </>
  )
}

/** A labelled text input with an optional hint. */
export function Field(props: {
  readonly label: string
  readonly hint?: string | undefined
  readonly value: string
  readonly onInput: (value: string) => void
  readonly required?: boolean
  readonly placeholder?: string | undefined
}): VNode {
  const { label, hint, value, onInput, required = false, placeholder } = props
  const id = useId()
  return (
    <div class="field">
      <label>
        {label}
        <input
          value={value}
          required={required}
          placeholder={placeholder}
          autocomplete="off"
          aria-describedby={hint === undefined ? undefined : id}
          onInput={event => onInput(event.currentTarget.value)}
        />
      </label>
      {hint !== undefined && (
        <small id={id} class="soft">
          {hint}
        </small>
      )}
    </div>
  )
}
