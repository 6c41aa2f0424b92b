/** Dialogs. The browser keeps the focus inside, and closes them with Esc. */
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useId, useRef, useState } from 'preact/hooks'
import { commandOf } from '../base/command.ts'
import { Button, CopyButton, Problem, useAction } from './button.tsx'

export interface DialogProps {
  readonly title: string
  readonly children: ComponentChildren
  readonly onClose: () => void
  readonly wide?: boolean
}

export function Dialog({ title, children, onClose, wide = false }: DialogProps): VNode {
  const element = useRef<HTMLDialogElement>(null)
  const isMounted = useRef(true)
  const id = useId()
  useEffect(() => {
    const dialog = element.current
    dialog?.showModal()
    return () => {
      isMounted.current = false
      dialog?.close()
    }
  }, [])
  return (
    <dialog
      ref={element}
      class={wide ? 'wide' : undefined}
      aria-labelledby={id}
      onClose={() => isMounted.current && onClose()}
    >
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  )
}

export interface FormDialogProps extends DialogProps {
  /** Label of the submit button. */
  readonly action: string
  readonly isDangerous?: boolean
  /** If set, disables the submit button and gives the reason. */
  readonly missing?: string | undefined
  /** Text that the user must type to confirm. */
  readonly typed?: string | undefined
  /** Arguments of the equivalent `millrace` command. */
  readonly command?: readonly (string | number)[] | undefined
  readonly onSubmit: () => Promise<unknown>
}

/** A form dialog that closes after a successful submit, and otherwise shows the error. */
export function FormDialog(props: FormDialogProps): VNode {
  const { action, isDangerous = false, missing, typed, command, onSubmit, onClose, children } = props
  const { error, isBusy, run } = useAction(onSubmit)
  const [text, setText] = useState('')
  const isReady = missing === undefined && !isBusy && (typed === undefined || text === typed)
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault()
    if (isReady && (await run())) onClose()
  }
  return (
    <Dialog {...props}>
      <form onSubmit={submit}>
        {children}
        {typed !== undefined && (
          <label>
            Type {typed} to go on
            <input value={text} onInput={event => setText(event.currentTarget.value)} autocomplete="off" />
          </label>
        )}
        {error !== undefined && <Problem error={error} />}
        <div class="actions">
          {command !== undefined && <CopyButton text={commandOf(command)}>Copy the command</CopyButton>}
          <Button onClick={onClose}>Cancel</Button>
          <button type="submit" class={isDangerous ? 'main danger' : 'main'} disabled={!isReady} title={missing}>
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  )
}
