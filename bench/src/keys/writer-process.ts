/** Appends at a steady rate while look-ups are measured. Answers each request with how much is acknowledged. */
import { bytes, connect } from '@millrace/client'
import type { Answer } from '../catch-up/asked-process.ts'
import { monotonicMs } from '../peers/process-figures.ts'
import { keyOf, VALUE } from './load.ts'

/** First argument, as JSON. */
export interface WriterSetup {
  readonly url: string
  readonly topic: string
  readonly recordsPerSecond: number
  /** It writes keys at random of the numbers from `firstKey` to `endKey` − 1. */
  readonly firstKey: number
  readonly endKey: number
}

export interface WriterCount {
  readonly acknowledged: number
  readonly atMs: number
}

const TICK_MS = 5
const CALL_RECORDS_MAX = 500
/** With so many unacknowledged records it waits, and the rate that it reaches shows that. */
const OPEN_RECORDS_MAX = 20_000

const { url, topic: name, recordsPerSecond, firstKey, endKey } = JSON.parse(process.argv[2] ?? '') as WriterSetup
const topic = connect(url).topic(name, { value: bytes })
const startMs = monotonicMs()
let sent = 0
let acknowledged = 0
let failure: string | undefined

function appendDue(): void {
  const due = Math.floor(((monotonicMs() - startMs) * recordsPerSecond) / 1_000)
  while (sent < due && sent - acknowledged < OPEN_RECORDS_MAX) {
    const length = Math.min(due - sent, CALL_RECORDS_MAX)
    sent += length
    topic.appendMany(Array.from({ length }, randomRecord)).then(
      () => (acknowledged += length),
      (error: unknown) => (failure ??= String(error)),
    )
  }
}

function randomRecord(): { key: string; value: Uint8Array } {
  return { key: keyOf(firstKey + Math.floor(Math.random() * (endKey - firstKey))), value: VALUE }
}

function answer(message: Answer): void {
  process.send?.(message)
}

setInterval(appendDue, TICK_MS)
process.on('message', ({ id }: { readonly id: number }) => {
  const result: WriterCount = { acknowledged, atMs: monotonicMs() }
  answer(failure === undefined ? { id, result } : { id, error: failure })
})
process.on('disconnect', () => process.exit(0))
answer({ id: 0 })
