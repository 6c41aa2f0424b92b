/** `millrace consume`: joins a consumer group, and prints each record or runs a command for it. */
import type { GroupDelivery, GroupStart, OutgoingRecord } from '@millrace/client'
import { LIMITS, MillraceError } from '@millrace/record'
import { Command, Option } from 'commander'
import { describeTopic } from '../cluster/topic-api.ts'
import {
  addClusterOptions,
  type ClusterFlags,
  clusterOf,
  groupStart,
  jsonOption,
  orderOption,
  startOption,
} from '../options/common-options.ts'
import { addResultOptions, type ResultFlags, resultTargetOf } from '../options/result-options.ts'
import { stopSignal } from '../process/stop-signal.ts'
import { resultsOf } from '../records/command-results.ts'
import { CommandFailed, overdueCommandsEnded, runForRecord } from '../records/record-command.ts'
import { jsonLine, plainLine } from '../records/record-text.ts'
import { CliError, describeError, Interrupted } from '../terminal/cli-error.ts'
import { noteConnectionProblems } from '../terminal/connection-notes.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount, parseQuantity } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface ConsumeFlags extends ClusterFlags, ResultFlags {
  readonly group: string
  readonly name?: string
  readonly concurrency?: number
  readonly timeout?: number
  readonly count?: number
  readonly start?: Parameters<typeof groupStart>[0]
  readonly order?: 'key' | 'none' | 'partition'
  readonly json?: boolean
}

export function consumeCommand(terminal: Terminal): Command {
  return addClusterOptions(
    addResultOptions(new Command('consume'))
      .description('handle records as a worker of a consumer group: print each one, or give it to a command')
      .argument('<TOPIC>')
      .argument(
        '[COMMAND...]',
        'after --: runs once per record, with the record on stdin; exit code 0 marks it done, any other fails it',
      )
      .addOption(
        new Option('--group <NAME>', 'the consumer group; its workers share the records').makeOptionMandatory(),
      )
      .option('--name <NAME>', 'name of this worker, for operators (default: host name and process id)')
      .option('--concurrency <N>', 'records handled concurrently (default: 1)', text =>
        parseCount(text, '--concurrency', 1, 1_000),
      )
      .option(
        '--timeout <DURATION>',
        'fail the record after this time; COMMAND gets SIGTERM, and SIGKILL 5s later (default: none)',
        text => parseQuantity(text, { kind: 'duration', min: 1 }, '--timeout'),
      )
      .option('-n, --count <N>', 'end after this many records are done or parked; running handlers finish', text =>
        parseCount(text, '--count', 1),
      )
      .addOption(startOption())
      .addOption(orderOption())
      .addOption(jsonOption('one JSON object per line, with position, key and headers; on stdin of COMMAND, too')),
  ).action((topic: string, command: readonly string[], flags: ConsumeFlags) => consume(terminal, topic, command, flags))
}

async function consume(
  terminal: Terminal,
  topic: string,
  command: readonly string[],
  {
    group,
    name,
    concurrency = 1,
    timeout = Number.POSITIVE_INFINITY,
    count = Number.POSITIVE_INFINITY,
    start,
    order,
    json = false,
    ...flags
  }: ConsumeFlags,
): Promise<void> {
  if (timeout < Number.POSITIVE_INFINITY && command.length === 0)
    throw new CliError('--timeout is for a command: add -- COMMAND', EXIT.usage)
  const target = resultTargetOf(flags, line => terminal.note(line))
  if (target !== undefined && command.length === 0)
    throw new CliError('--append takes what a command prints: add -- COMMAND', EXIT.usage)
  const cluster = clusterOf(flags)
  // Fail fast if the cluster is down; the SDK would wait for it.
  for (const name of [topic, target?.topic, target?.partOf?.topic])
    if (name !== undefined) await describeTopic(cluster, name)
  const { bytes, connect } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  using _notes = noteConnectionProblems(client.status$, line => terminal.note(line))
  const over = Promise.withResolvers<void>()
  using stop = stopSignal()
  stop.signal.addEventListener('abort', () => over.resolve())
  let done = 0
  const countOne = (): void => {
    if (++done >= count) over.resolve(worker.stop())
  }
  const options: { start?: GroupStart; order?: typeof order; name?: string } = {}
  if (start !== undefined) options.start = groupStart(start)
  if (order !== undefined) options.order = order
  if (name !== undefined) options.name = name
  const results = target && { ...target, topic: client.topic(target.topic, { key: bytes, value: bytes }) }
  /**
   * Handles one record.
   * @returns the result records to append with its acknowledgement
   */
  const work = async (delivery: GroupDelivery<Uint8Array>): Promise<readonly OutgoingRecord[]> => {
    const { record } = delivery
    if (command.length === 0) {
      await terminal.write(json ? jsonLine(record) : plainLine(record))
      return []
    }
    const input = json ? jsonLine(record) : (record.valueBytes ?? new Uint8Array())
    const output = await runForRecord(command, input, record, delivery, results && LIMITS.resultBytesMax)
    if (results === undefined) return []
    return (await resultsOf(output, record.keyBytes, results)).map(result => results.topic.record(result))
  }
  /** Ends the worker for a reason that is not the record's fault, so the record loses no attempt. */
  const endWith = (delivery: GroupDelivery<Uint8Array>, error: unknown): void => {
    over.reject(error)
    delivery.release({ delayMs: 0 })
  }
  const failed = async (delivery: GroupDelivery<Uint8Array>, error: unknown): Promise<void> => {
    // The command cannot run at all, no result can be appended, or the reader of the output has left.
    if (!isAboutRecord(error)) return endWith(delivery, error)
    const { record } = delivery
    terminal.note(`millrace: ${record.topic}/${record.partition} offset ${record.offset}: ${error.message}`)
    await terminal.flush()
    // The command shares this output, so it may fail for every record from now on.
    if (error instanceof CommandFailed && !delivery.settled && terminal.hasFailed?.() === true)
      return endWith(delivery, new CliError(`the output is closed, and ${error.message}`))
    // A rejected `ack` with results has already settled the delivery.
    if (!delivery.settled || error instanceof CommandFailed) await delivery.nack({ reason: error.message })
    if (delivery.parked) countOne()
  }
  /** The last reason why results were not accepted. */
  let refusal: unknown
  const worker = client
    .topic(topic, { value: bytes })
    .consume({ group, ...options })
    .run(
      async (_record, delivery) => {
        const append = await work(delivery).catch((error: unknown) => failed(delivery, error))
        if (append === undefined) return
        // Count before settling the record, so that no further record starts once --count is reached.
        countOne()
        if (append.length === 0) return
        try {
          await delivery.ack({ append })
        } catch (error) {
          done--
          refusal = error
          await failed(delivery, error)
        }
      },
      { concurrency, timeoutMs: timeout, logFailures: false },
    )
  let workerFailure: unknown
  worker.finished.catch(error => {
    workerFailure = error
    over.reject(error)
  })
  if (terminal.interactive) terminal.note(`millrace: ${group} handles records of ${topic}; Ctrl-C stops it`)
  try {
    await over.promise
  } catch (error) {
    if (!isMissingCommand(error)) throw error
    throw new CliError(`cannot run ${command[0]}: ${describeError(error)}`, EXIT.usage)
  } finally {
    await worker.stop()
    await overdueCommandsEnded()
  }
  if (stop.signal.aborted) throw new Interrupted()
  if (done < count)
    throw new CliError(`ended after ${done} of ${count} records: ${describeError(workerFailure ?? refusal)}`)
}

function isMissingCommand(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error && String(error.syscall).startsWith('spawn')
}

/** Whether an error is transient or specific to one record, so that the worker can continue. */
function isAboutRecord(error: unknown): error is Error {
  if (error instanceof CommandFailed) return true
  if (!(error instanceof MillraceError)) return false
  const { code, retryable, outcome } = error
  return (
    retryable || outcome === 'unknown' || ['RECORD_TOO_LARGE', 'RECORD_TAKEN_BACK', 'TOPIC_REPLACED'].includes(code)
  )
}
