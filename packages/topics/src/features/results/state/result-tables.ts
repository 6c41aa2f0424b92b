/** The tables of a partition's results and flows, and their conversion to and from checkpoints. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import {
  type AnnouncedJobs,
  type Decision,
  type DeletedTopicRow,
  DeletedTopicRowSchema,
  type FlowTopic,
  FlowTopicSchema,
  type LastTransfer,
  LastTransferSchema,
  ResultsRowSchema,
} from '@millrace/proto'
import { messageCodec, type Row, type RowChanges, RowTable } from '../../../checkpoints/row-table.ts'
import { Callers } from './callers.ts'
import { CancelledJobs } from './cancelled-jobs.ts'
import { FlowJobs } from './flow-jobs.ts'
import { FlowTable } from './flow-table.ts'
import { Outbox } from './outbox.ts'

/** Checkpoint key of the partition-wide outbox and flow state, such as counters and flags. */
const COMMON = '*'

export class ResultTables {
  readonly outbox: Outbox
  /** The last transfer from each other partition, by its Raft group. */
  readonly sources: RowTable<LastTransfer>
  readonly callers: Callers
  readonly flows: FlowTable
  readonly jobs: FlowJobs
  readonly cancelled: CancelledJobs
  /** Binds the topic names of flows that have jobs or cancellations here to topic ids. */
  readonly flowTopics: RowTable<FlowTopic>
  /** The deleted topics whose flows had jobs in the log, by name. */
  readonly deletedTopics: RowTable<DeletedTopicRow>
  /** Set after lost entries, while replicas may differ, until the leader has resynced them. */
  isRestoring: boolean
  /**
   * The previous entry's `appendAll` command, with the records for other partitions. It takes effect only if the next
   * entry has this partition's records of the call.
   */
  staged: Decision | undefined
  /**
   * Per-flow counts of incoming child jobs, from the previous entry. They are added to the received totals only if the
   * next entry is the transfer with those jobs.
   */
  announced: AnnouncedJobs | undefined
  /**
   * Whether the `COMMON` row of counters and flags was ever loaded or written. If so, checkpoints must delete it when
   * it becomes empty.
   */
  #wasUsed: boolean

  constructor(rows: readonly Row[] = []) {
    const stored = rows.find(([key]) => key === COMMON)?.[1]
    const common = fromBinary(ResultsRowSchema, new Uint8Array(stored ?? []))
    this.#wasUsed = stored !== undefined
    this.isRestoring = common.isRestoring
    this.staged = common.staged
    this.announced = common.announced
    this.outbox = new Outbox(rows, Number(common.lastNumber))
    this.sources = new RowTable('s', messageCodec(LastTransferSchema), rows)
    this.callers = new Callers(rows, Number(common.forgottenTime))
    this.flows = new FlowTable(rows)
    this.jobs = new FlowJobs(rows)
    this.cancelled = new CancelledJobs(rows)
    this.flowTopics = new RowTable('b', messageCodec(FlowTopicSchema), rows)
    this.deletedTopics = new RowTable('e', messageCodec(DeletedTopicRowSchema), rows)
  }

  /**
   * The checkpoint entries of outbox and flows. Empty until those are used, because older versions cannot read them.
   */
  rows(): readonly Row[] {
    return [...this.#common(), ...this.#tables().flatMap(table => table.rows())]
  }

  takeChanges(): RowChanges {
    const changes = this.#tables().map(table => table.takeChanges())
    const common = this.#common()
    this.#wasUsed ||= common.length > 0
    return {
      puts: [...common, ...changes.flatMap(({ puts }) => puts)],
      deletes: [
        ...(this.#wasUsed && common.length === 0 ? [COMMON] : []),
        ...changes.flatMap(({ deletes }) => deletes),
      ],
      retain: () => {
        for (const { retain } of changes) retain()
      },
    }
  }

  unstage(): void {
    this.staged = undefined
    this.announced = undefined
  }

  /**
   * Deletes the state about another partition or a cancelled flow.
   * @param key includes the one-letter prefix for the kind of state
   */
  forget(key: string): void {
    for (const table of [this.sources, this.outbox.delivered, this.cancelled.flows])
      if (key[0] === table.letter) table.delete(key.slice(1))
  }

  #tables(): readonly Pick<RowTable<unknown>, 'rows' | 'takeChanges'>[] {
    const { outbox, sources, callers, flows, jobs, cancelled, flowTopics, deletedTopics } = this
    return [
      outbox.items,
      outbox.delivered,
      sources,
      callers.table,
      flows,
      flows.counts.table,
      jobs.table,
      cancelled.flows,
      cancelled.byGroup,
      flowTopics,
      deletedTopics,
    ]
  }

  #common(): readonly Row[] {
    const { outbox, callers, isRestoring, staged, announced } = this
    const numbers = { lastNumber: BigInt(outbox.lastNumber), forgottenTime: BigInt(callers.forgottenMs) }
    const row = create(ResultsRowSchema, {
      ...numbers,
      isRestoring,
      ...(staged && { staged }),
      ...(announced && { announced }),
    })
    const bytes = toBinary(ResultsRowSchema, row)
    return bytes.length === 0 ? [] : [[COMMON, bytes]]
  }
}
