/** Writers with leases that are killed in the middle. A live reader must get each acknowledged value once, and then the end. */
import { setTimeout as sleep } from 'node:timers/promises'
import { json, type MillraceError } from '@millrace/client'
import type { Program } from '../../base/program.ts'
import { WAIT_MS } from '../../base/records.ts'
import { type WorkerContext, type WorkerProcess, Workers } from '../../base/workers.ts'

const TOPIC = 'leased'
const LEASE_MS = 10_000

/** Appends 0, 1, 2, … to a stream until it is killed, and records each acknowledged number. */
export async function leasedWriter({ name, connect, record }: WorkerContext<number>): Promise<void> {
  const stream = connect().topic(TOPIC, { value: json<number>() }).stream(name)
  await stream.create({ leaseMs: LEASE_MS })
  for (let number = 0; ; number++) {
    await stream.append(number)
    record(number)
    await sleep(200)
  }
}

/** Starts a writer, which events may kill. @returns the check of all writers that were killed */
export async function startLeasedWriters(program: Program): Promise<() => Promise<string[]>> {
  await program.createTopic(TOPIC, true)
  const writers = new Workers<number>(program.stage, 'leased', 1)
  const verdicts = new Map<WorkerProcess<number>, Promise<string[]>>()

  async function follow({ name, events }: WorkerProcess<number>): Promise<string[]> {
    const stream = program.client.topic(TOPIC, { value: json<number>() }).stream(name)
    const values: number[] = []
    let end = 'an orderly close'
    try {
      const signal = AbortSignal.timeout(WAIT_MS)
      for await (const { value } of stream.read({ live: true, signal })) values.push(value)
    } catch (error) {
      end = (error as MillraceError).code
    }
    if (end !== 'STREAM_ABANDONED') return [`the reader of ${name} has ended with ${end}`]
    const isWhole = values.length >= events.length && values.every((value, at) => value === at)
    return isWhole ? [] : [`${name} has ${events.length} acknowledged values, and its reader ${values.join()}`]
  }

  program.killers.push(() => {
    const writer = writers.all.at(-1)!
    if (writer.events.length === 0) return false
    verdicts.set(writer, follow(writer))
    return writer.child.kill('SIGKILL')
  })
  return async () => [...writers.failures, ...(await Promise.all(verdicts.values())).flat()]
}
