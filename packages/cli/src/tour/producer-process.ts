/**
 * The tour's producer process: appends the lines round-robin to the partitions, with several batches in flight, and
 * logs every acknowledgement in a ledger file.
 */
import { bytes, connect, type Topic } from '@millrace/client'
import { describeError } from '../terminal/cli-error.ts'
import { type Corpus, loadCorpus } from './corpus.ts'
import { digestOf, type LedgerWriter, writeLedger } from './ledger.ts'
import { monotonicMs, type SentBatch } from './timeline.ts'
import { sendToTour, type ToProducer, type TourJob } from './tour-messages.ts'
import { runTourWorker } from './tour-worker.ts'

const BATCH_LINES = 50
/** Batches in flight per partition. This is below the broker's limit, so that no batch queues inside the SDK. */
const BATCHES_IN_FLIGHT = 4

class TourProducer {
  private readonly job: TourJob
  private readonly corpus: Corpus
  private readonly ledger: LedgerWriter
  private readonly topic: Topic<Uint8Array>
  /** Unacknowledged batches per partition. */
  private readonly inflight: number[]
  private readonly sent: SentBatch[] = []
  private readonly failures: string[] = []
  private readonly continued = Promise.withResolvers<void>()
  private acknowledged = 0
  private isUnderwaySent = false

  constructor(job: TourJob, topic: Topic<Uint8Array>) {
    this.job = job
    this.topic = topic
    this.corpus = loadCorpus(job.input, job.lines)
    this.ledger = writeLedger(job.ledger)
    this.inflight = Array.from({ length: job.partitions }, () => 0)
  }

  handle(message: ToProducer): void {
    switch (message.type) {
      case 'continue':
        this.continued.resolve()
        return
      case 'report':
        void sendToTour({ type: 'inflight', batches: this.inflight })
        return
    }
  }

  async run(): Promise<void> {
    await Promise.all(this.inflight.map((_, partition) => this.fillPartition(partition)))
    await this.ledger.close()
    await sendToTour({ type: 'done', batches: this.sent, failures: this.failures })
  }

  /** Appends a partition's share of the input lines in order, with a bounded number of batches in flight. */
  private async fillPartition(partition: number): Promise<void> {
    const { length } = this.corpus
    const window = new Set<Promise<void>>()
    let sequences: number[] = []
    for (let sequence = partition; sequence < length; sequence += this.job.partitions) {
      sequences.push(sequence)
      if (sequences.length < BATCH_LINES && sequence + this.job.partitions < length) continue
      if (sequence > length / 2) await this.continued.promise
      while (window.size >= BATCHES_IN_FLIGHT) await Promise.race(window)
      const batch = this.append(partition, sequences).finally(() => window.delete(batch))
      window.add(batch)
      sequences = []
    }
    await Promise.all(window)
  }

  private async append(partition: number, sequences: readonly number[]): Promise<void> {
    const lines = sequences.map(sequence => this.corpus.line(sequence))
    const sentAt = monotonicMs()
    this.inflight[partition]! += 1
    try {
      const results = await this.topic.appendMany(lines.map(value => ({ value, partition })))
      this.sent.push({ partition, records: lines.length, sentAt, acknowledgedAt: monotonicMs() })
      for (const [at, result] of results.entries())
        this.ledger.add({ partition, offset: result.offset, sequence: sequences[at]!, digest: digestOf(lines[at]!) })
      this.acknowledged += lines.length
      if (!this.isUnderwaySent && this.acknowledged > this.corpus.length / 3) {
        this.isUnderwaySent = true
        void sendToTour({ type: 'underway' })
      }
    } catch (error) {
      this.failures.push(`lines ${sequences[0]} and on, partition ${partition}: ${describeError(error)}`)
    } finally {
      this.inflight[partition]! -= 1
    }
  }
}

await runTourWorker(async job => {
  const client = connect(job.urls)
  const producer = new TourProducer(job, client.topic(job.topic, { value: bytes }))
  process.on('message', (message: ToProducer) => producer.handle(message))
  await producer.run()
  await client.close()
})
