/** Button components, including those for asynchronous actions. */
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { CallError } from '../base/call.ts'

export interface ButtonProps {
  readonly children: ComponentChildren
  readonly onClick: () => unknown
  readonly kind?: 'main' | 'danger' | undefined
  /** If set, disables the button and gives the reason as its tooltip. */
  readonly missing?: string | undefined
  readonly pressed?: boolean | undefined
  readonly label?: string | undefined
}

export function Button({ children, onClick, kind, missing, pressed, label }: ButtonProps): VNode {
  return (
    <button
      type="button"
      class={kind}
      disabled={missing !== undefined}
      title={missing}
      aria-pressed={pressed}
      aria-label={label}
      onClick={() => void onClick()}
    >
      {children}
    </button>
  )
}

/** A button that runs an action without confirmation, and shows any error next to itself. */
export function ActionButton({ onClick, ...props }: ButtonProps & { readonly onClick: () => Promise<unknown> }): VNode {
  const { error, isBusy, run } = useAction(onClick)
  return (
    <>
      <Button {...props} onClick={run} missing={isBusy ? 'one moment' : props.missing} />
      {error !== undefined && <Problem error={error} />}
    </>
  )
}

export interface Action {
  readonly error: CallError | undefined
  readonly isBusy: boolean
  readonly run: () => Promise<boolean>
}

/** Tracks the busy and error state of an action. The returned `run` resolves to whether the action succeeded. */
export function useAction(act: () => Promise<unknown>): Action {
  const [error, setError] = useState<CallError>()
  const [isBusy, setBusy] = useState(false)
  const isMounted = useRef(true)
  useEffect(
    () => () => {
      isMounted.current = false
    },
    [],
  )
  const run = async (): Promise<boolean> => {
    setBusy(true)
    setError(undefined)
    let failure: CallError | undefined
    try {
      await act()
    } catch (reason) {
      failure = reason instanceof CallError ? reason : new CallError('INTERNAL', String(reason))
    }
    if (isMounted.current) {
      setBusy(false)
      setError(failure)
    }
    return failure === undefined
  }
  return { error, isBusy, run }
}

export function Problem({ error, onRetry }: { readonly error: CallError; readonly onRetry?: () => void }): VNode {
  return (
    <p class="problem" role="alert">
      {error.message} <span class="soft">{error.code}</span>
      {error.isUnknown && ' It may have happened all the same: look before you try again.'}
      {onRetry !== undefined && <Button onClick={onRetry}>Try again</Button>}
    </p>
  )
}

export function CopyButton({ text, children = 'Copy' }: { readonly text: string; readonly children?: string }): VNode {
  const [isCopied, setCopied] = useState(false)
  const copy = async (): Promise<void> => {
    await copyText(text)
    setCopied(true)
    setTimeout(() => setCopied(false), 1_500)
  }
  return <Button onClick={copy}>{isCopied ? 'Copied' : children}</Button>
}

async function copyText(text: string): Promise<void> {
  // The Clipboard API exists only in secure contexts: HTTPS or localhost.
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(text)
  const field = document.createElement('textarea')
  field.value = text
  const place = document.querySelector('dialog[open]') ?? document.body
  place.append(field)
  field.select()
  document.execCommand('copy')
  field.remove()
}
