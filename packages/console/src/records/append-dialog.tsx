/** The dialog that appends a new record, or an edited copy of an existing one. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { base64OfText, bytesOf, textOf } from '../base/bytes.ts'
import { call } from '../base/call.ts'
import { indentJson } from '../base/json-text.ts'
import { counted } from '../base/quantities.ts'
import { FormDialog } from '../parts/dialog.tsx'
import { Field } from '../parts/sheet.tsx'
import { type FoundRecord, headersOf } from './record-text.ts'

interface AppendDialogProps {
  readonly topic: string
  readonly copied?: FoundRecord | undefined
  readonly onClose: () => void
}

const JSON_TYPE = 'application/json'

export function AppendDialog({ topic, copied, onClose }: AppendDialogProps): VNode {
  const record = copied?.record
  const { headers = {}, headerList = [] } = record ?? {}
  const headerCount = record === undefined ? 0 : headersOf(record).length
  const [key, setKey] = useState(textOr(record?.key))
  const original = textOr(record?.value)
  const [value, setValue] = useState(original === undefined ? undefined : indentJson(original))
  const isWhole = copied === undefined || bytesOf(record?.value ?? '').length === copied.valueBytes
  const isJson = value !== undefined && /^\s*[[{"]/.test(value) && parses(value)
  const append = async (): Promise<void> => {
    // Binary keys and values are copied unchanged.
    const keyBytes = key === undefined ? record?.key : key === '' ? undefined : base64OfText(key)
    const bytes = value === undefined ? record?.value : value === indentJson(original ?? '') ? record?.value : undefined
    const plain = {
      ...(keyBytes !== undefined && { key: keyBytes }),
      value: bytes ?? base64OfText(value ?? ''),
      contentType: record?.contentType ?? (isJson ? JSON_TYPE : 'text/plain'),
      headers,
      headerList,
    }
    await call('LogService', 'append', { topic, records: { records: [plain] } } as never)
  }
  return (
    <FormDialog
      title={copied === undefined ? `Append to ${topic}` : `Append a copy to ${topic}`}
      action="Append"
      missing={isWhole ? undefined : 'show all of the value first'}
      onSubmit={append}
      onClose={onClose}
      wide
    >
      {key === undefined ? (
        <p class="soft">The key is binary, and stays as it is.</p>
      ) : (
        <Field label="Key" value={key} onInput={setKey} placeholder="none" hint="Records of one key are in order" />
      )}
      {value === undefined ? (
        <p class="soft">The value is binary, and stays as it is.</p>
      ) : (
        <label>
          Value
          <textarea class="code" rows={12} value={value} onInput={event => setValue(event.currentTarget.value)} />
        </label>
      )}
      {value !== undefined && <p class="soft">It is {isJson ? 'JSON' : 'text'}.</p>}
      {headerCount > 0 && <p class="soft">With {counted(headerCount, 'header')} of the original.</p>}
    </FormDialog>
  )
}

/** Decodes base64 to text. Returns '' for an absent value, and undefined for binary data. */
function textOr(base64: string | undefined): string | undefined {
  return base64 === undefined ? '' : textOf(bytesOf(base64))
}

function parses(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
