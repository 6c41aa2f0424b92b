/** The dialog that downloads search results with their full values. */
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import { call } from '../base/call.ts'
import { counted } from '../base/quantities.ts'
import { FormDialog } from '../parts/dialog.tsx'
import { csvOf } from './csv.ts'
import type { FoundRecord } from './record-text.ts'
import { saveFile } from './save-file.ts'

interface SaveDialogProps {
  readonly topic: string
  readonly records: readonly FoundRecord[]
  readonly onClose: () => void
}

/** Records per request, kept low because each value may be a megabyte. */
const RECORDS_PER_REQUEST = 20

export function SaveDialog({ topic, records, onClose }: SaveDialogProps): VNode {
  const [format, setFormat] = useState('ndjson')
  const [done, setDone] = useState(0)
  const save = async (): Promise<void> => {
    const asLines = format === 'ndjson'
    const lines: string[] = []
    const whole: FoundRecord[] = []
    for (let at = 0; at < records.length; at += RECORDS_PER_REQUEST) {
      const some = records.slice(at, at + RECORDS_PER_REQUEST)
      const places = some.map(({ partition, record }) => ({ partition, offset: record!.offset }))
      const answer = await call('ConsoleService', 'getRecords', { topic, records: places, asLines })
      lines.push(...answer.lines.map(line => `${line}\n`))
      whole.push(...answer.records)
      setDone(Math.min(records.length, at + RECORDS_PER_REQUEST))
    }
    saveFile(`${topic}.${format}`, asLines ? lines : [csvOf(whole)])
  }
  return (
    <FormDialog title={`Save ${counted(records.length, 'record')}`} action="Save" onSubmit={save} onClose={onClose}>
      <label>
        Format
        <select value={format} onChange={event => setFormat(event.currentTarget.value)}>
          <option value="ndjson">JSON, a record on each line: exact</option>
          <option value="csv">CSV, for spreadsheets</option>
        </select>
      </label>
      {done > 0 && <progress aria-label="Saved" value={done} max={records.length} />}
    </FormDialog>
  )
}
