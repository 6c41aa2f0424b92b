/** Appends by the SDK and over HTTP, a live reader, and reads over HTTP that must have what was acknowledged before them. */

import { Deliveries } from '../base/deliveries.ts'
import { finding } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { hasValue, named, type Place, type Value } from '../base/records.ts'

const RECORDS = '/v1/topics/appends/records'

export const appends: Feature = async program => {
  const { stage, ledger } = program
  const topic = await program.createTopic('appends')

  program.repeat('appends of the SDK', number => {
    const value = named(`sdk-${number}`)
    return program.append(value.name, () => topic.append({ key: `key-${number % 7}`, value }))
  })

  program.repeatUnretried('appends and reads over HTTP', async (number, node, signal) => {
    const json = named(`http-${number}`)
    await program.append(json.name, async () => (await stage.http<Place>(node, RECORDS, { json, signal }))[0]!)
    const name = ledger.acknowledged().findLast(name => name.startsWith('sdk'))
    if (name === undefined) return
    const from = new Date(ledger.spanOf(name).fromMs - 1_000 - stage.skewMs).toISOString()
    const read = await stage.http<{ value?: Value }>(node, `${RECORDS}?from=${from}`, { signal })
    if (!read.some(({ value }) => value?.name === name))
      program.findings.push(finding('lost', `a read at node ${node} lacks ${name}`, ledger.spanOf(name)))
  })

  // A reader that was told that its position is no longer valid begins again.
  let reader = new Deliveries()
  program.keepRunning(async () => {
    reader = new Deliveries()
    for await (const { records } of topic.read({ from: 'earliest', live: true }))
      for (const record of [...records].filter(hasValue)) reader.note(record)
  })

  return async () => {
    const { records, findings } = await program.compare('appends')
    return [...findings, ...reader.compare(records, ledger)]
  }
}
