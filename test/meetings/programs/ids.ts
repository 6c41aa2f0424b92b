/** Appends records with ids by the SDK, and repeats recent ones by the SDK and at each node over HTTP. */
import type { Appended } from '@millrace/client'
import { finding, since } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, placeText } from '../base/records.ts'

/** A repeat goes back so many ids at most, which is far less than `idWindowMs`. */
const RECENT_IDS = 20

export const ids: Feature = async program => {
  const { stage, ledger } = program
  const topic = await program.createTopic('ids')
  const used: string[] = []

  /** Each call has a value of its own, so the topic shows which one was stored. */
  async function send(name: string, id: string, call: () => Promise<Appended>): Promise<void> {
    const fromMs = Date.now()
    const answer = await program.append(name, call)
    if (answer.duplicate === true) ledger.note(name, { outcome: 'refused', ...since(fromMs) })
    const first = ledger.get(id)!
    if (first.place === undefined || placeText(answer) !== placeText(first.place))
      program.findings.push(finding('repeated', `${name} was not told the place of ${id}`, first))
  }
  const recentId = (number: number): string => used.at(-1 - (number % Math.min(used.length, RECENT_IDS)))!

  program.repeat('appends with ids', async number => {
    const id = `id-${number}`
    await send(id, id, () => topic.append({ id, key: id, value: named(id, id) }))
    used.push(id)
    const [name, old] = [`sdk-${number}`, recentId(number * 7)]
    await send(name, old, () => topic.append({ id: old, key: old, value: named(name, old) }))
  })

  program.repeatUnretried('repeats over HTTP', async (number, node, signal) => {
    if (used.length === 0) return
    const [name, id] = [`http-${number}`, recentId(number * 7)]
    const path = `/v1/topics/ids/records?id=${id}&key=${id}`
    await send(name, id, async () => (await stage.http<Appended>(node, path, { json: named(name, id), signal }))[0]!)
  })

  return async () => {
    const { records, findings } = await program.compare('ids')
    const doubled = [...Map.groupBy(records, ({ note }) => note)].filter(([, { length }]) => length > 1)
    return [...findings, ...doubled.map(([id]) => finding('wrong', `${id} is stored twice`))]
  }
}
