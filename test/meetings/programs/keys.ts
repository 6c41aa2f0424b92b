/**
 * Reads a key with `latest`, and races two appends under the condition that nothing newer is stored. Each record names the one
 * that it follows, so the log shows whether every condition has held.
 */
import { MillraceError } from '@millrace/client'
import { type Finding, finding } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, type StoredRecord } from '../base/records.ts'

/** Each round writes the next of so many keys. */
export const KEY_COUNT = 7

export const keys: Feature = async program => {
  const { ledger } = program
  const topic = await program.createTopic('accounts', true)
  const newest = new Map<string, string>()

  program.repeat('conditional appends', async number => {
    const key = `key-${number % KEY_COUNT}`
    const [last, known] = [await topic.latest(key), newest.get(key)]
    if (known !== undefined && last?.value.name !== known)
      program.findings.push(
        finding('lost', `latest gave ${last?.value.name} instead of ${known}`, ledger.spanOf(known)),
      )
    newest.delete(key)
    const race = async (name: string): Promise<void> => {
      const value = named(name, last?.value.name)
      await program.append(name, () => topic.append({ key, value, expect: { after: last } }))
      newest.set(key, name)
    }
    const answers = await Promise.allSettled([race(`first-${number}`), race(`second-${number}`)])
    const errors = answers.flatMap(answer => (answer.status === 'rejected' ? [answer.reason] : []))
    const other = errors.find(error => !(error instanceof MillraceError && error.code === 'EXPECTATION_FAILED'))
    if (other !== undefined || errors.length === answers.length) throw other ?? errors[0]
  })

  async function checkKey(key: string, records: readonly StoredRecord[]): Promise<Finding[]> {
    const findings = records.slice(1).flatMap(({ name, note }, at) => {
      const before = records[at]!.name
      return note === before ? [] : [finding('wrong', `${name} was to follow "${note}", and follows ${before}`)]
    })
    const found: string[] = []
    const from = records[0]!
    for await (const batch of topic.read({ key, from: { partition: from.partition, offset: from.offset } }))
      for (const { value } of batch.records) found.push(value.name)
    if (found.join() !== records.map(({ name }) => name).join())
      findings.push(finding('wrong', `a read of ${key} differs from the log: ${found.join(', ')}`))
    return findings
  }

  return async () => {
    const { records, findings } = await program.compare('accounts')
    for (const [key, ofKey] of Map.groupBy(records, ({ key }) => key!)) findings.push(...(await checkKey(key, ofKey)))
    return findings
  }
}
