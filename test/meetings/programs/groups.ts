/** Two workers of one consumer group. Each job is handled once, and those of a key in their order. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Deliveries } from '../base/deliveries.ts'
import type { Feature } from '../base/program.ts'
import { named } from '../base/records.ts'

/** Workers hold jobs for most of the time, so events find some that are handed out. */
const WORK_MS = 300

export const groups: Feature = async program => {
  const topic = await program.createTopic('jobs')
  const handled = new Deliveries()

  program.repeat('appends of jobs', number => {
    const value = named(`job-${number}`)
    return program.append(value.name, () => topic.append({ key: `key-${number % 7}`, value }))
  })

  for (let worker = 0; worker < 2; worker++)
    program.work(topic, 'workers', async (job, delivery) => {
      await sleep(WORK_MS)
      await handled.ack(job, delivery)
    })

  return async () => {
    const { records, findings } = await program.compare('jobs')
    return [...findings, ...handled.compare(records, program.ledger), ...program.ledger.checkOrder(handled.all)]
  }
}
