/** Erases a key after a confirmation. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { base64OfText, oneLine } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { Button } from '../parts/button.tsx'
import { FormDialog } from '../parts/dialog.tsx'

interface EraseProps {
  readonly topic: string
  readonly recordKey: string
  readonly missing: string | undefined
}

export function EraseButton({ topic, recordKey, missing }: EraseProps): VNode {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button missing={missing} onClick={() => setOpen(true)}>
        Erase…
      </Button>
      {isOpen && (
        <FormDialog
          title={`Erase ${oneLine(recordKey)}`}
          action="Erase the key"
          isDangerous
          typed={topic}
          command={['erase', topic, recordKey, '--now', '--allow-gaps']}
          onSubmit={() => call('LogService', 'erase', { topic, key: base64OfText(recordKey), now: true })}
          onClose={() => setOpen(false)}
        >
          <p>
            All records of this key are removed permanently. Earlier SDKs cannot read past the gaps that this leaves.
          </p>
        </FormDialog>
      )}
    </>
  )
}
