/** What a worker has got, and the comparison of that with the records of its topic. */
import { type GroupDelivery, MillraceError, type OutgoingRecord } from '@millrace/client'
import { type Finding, finding, type Span } from './findings.ts'
import type { Ledger } from './ledger.ts'
import type { Value } from './records.ts'

interface Delivered {
  readonly name: string
  readonly fromMs: number
  /** When its acknowledgement was answered. */
  toMs: number
  /** False for a job whose acknowledgement has failed: it may come again. */
  counts: boolean
}

export class Deliveries {
  readonly #all: Delivered[] = []

  /** Notes a job, and acknowledges it. */
  async ack(
    job: { readonly value: Value },
    delivery: GroupDelivery<Value, string>,
    append?: readonly OutgoingRecord[],
  ): Promise<void> {
    const delivered = { name: job.value.name, fromMs: Date.now(), toMs: Date.now(), counts: true }
    this.#all.push(delivered)
    try {
      await delivery.ack(append && { append })
    } catch (error) {
      delivered.counts = false
      // A worker that was cut off for some seconds is told that it cannot know, also on a machine that is only slow.
      if (!(error instanceof MillraceError && error.outcome === 'unknown')) throw error
    } finally {
      delivered.toMs = Date.now()
    }
  }

  /** The time of the first delivery. */
  spanOf(name: string): Span | undefined {
    return this.#all.find(delivered => delivered.name === name)
  }

  /** Each record was delivered once, and none whose write was refused. */
  compare(records: readonly { readonly name: string }[], ledger: Ledger): Finding[] {
    const byName = Map.groupBy(this.#all, ({ name }) => name)
    const missing = records.filter(({ name }) => !byName.has(name))
    const findings = missing.map(({ name }) => finding('missing', `${name} was not delivered`, ledger.spanOf(name)))
    for (const [name, times] of byName) {
      if (ledger.get(name)?.outcome === 'refused') findings.push(finding('wrong', `${name} was refused, and delivered`))
      for (const earlier of times.slice(0, -1).filter(({ counts }) => counts))
        findings.push(finding('repeated', `${name} was delivered again`, earlier))
    }
    return findings
  }
}
