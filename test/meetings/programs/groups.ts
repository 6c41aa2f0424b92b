/**
 * Two consumer groups with two workers each. Each job is handled once, a key has one handler at a time, and its fence never
 * falls. One group keeps the order of each key, and the other has a limit for each key instead.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConsumeOptions, Topic } from '@millrace/client'
import { Deliveries } from '../base/deliveries.ts'
import { finding, since } from '../base/findings.ts'
import type { Feature, Program } from '../base/program.ts'
import { named, type Value } from '../base/records.ts'

/** Longer than a round, so the second job of a key has to wait, and events find jobs that are handed out. */
const WORK_MS = 500

export const groups: Feature = async program => {
  const { ledger } = program
  const topic = await program.createTopic('jobs')

  program.repeat('appends of jobs', number => {
    const value = named(`job-${number}`)
    return program.append(value.name, () => topic.append({ key: `key-${Math.floor(number / 2) % 3}`, value }))
  })

  const ordered = startWorkers(program, topic, { group: 'workers' })
  const limited = startWorkers(program, topic, { group: 'limited', order: 'none', keyConcurrency: 1 })

  return async () => {
    const { records, findings } = await program.compare('jobs')
    const handled = [ordered, limited].flatMap(deliveries => deliveries.compare(records, ledger))
    return [...findings, ...handled, ...ledger.checkOrder(ordered.all)]
  }
}

function startWorkers(program: Program, topic: Topic<Value>, options: ConsumeOptions): Deliveries {
  const handled = new Deliveries()
  /** The newest handler of each key. */
  const newest = new Map<string | null, { name: string; fence: number; fromMs: number; isRunning: boolean }>()
  for (let worker = 0; worker < 2; worker++)
    program.work(topic, options, async (job, delivery) => {
      const own = { name: job.value.name, fence: delivery.fence, fromMs: Date.now(), isRunning: true }
      const before = newest.get(job.key)
      const report = (kind: 'overlapping' | 'unfenced'): unknown =>
        program.findings.push(
          finding(kind, `${options.group}: ${JSON.stringify([before, own])}`, since(before!.fromMs)),
        )
      if (before?.isRunning) report('overlapping')
      if (before !== undefined && own.fence < before.fence) report('unfenced')
      newest.set(job.key, own)
      await sleep(WORK_MS)
      own.isRunning = false
      await handled.ack(job, delivery)
    })
  return handled
}
