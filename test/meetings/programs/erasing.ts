/** Appends records of two people, and erases one. Erased records leave reads and files, and the others stay. */

import { filesWith } from '../../end-to-end/files-with.ts'
import { type Finding, finding, type Span, since } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, TRANSIENT } from '../base/records.ts'
import { isUpgraded } from '../events/upgrade.ts'

const TOPIC = 'people'
/** The erasures of so many rounds share a purge. */
const ROUNDS_PER_PURGE = 6

export const erasing: Feature = async program => {
  const { stage } = program
  const topic = await program.createTopic(TOPIC, true)
  const erased = new Map<string, Span>()

  program.repeat('appends', number => {
    const value = named(`staying-${number}`)
    return program.append(value.name, () => topic.append({ key: value.name, value }))
  })

  program.repeatUnretried('erasures', async (number, node, signal) => {
    if (!isUpgraded(stage.cluster)) return
    const [key, fromMs] = [`leaving-${number}`, Date.now()]
    const path = (route: string): string => `/v1/topics/${TOPIC}/${route}?key=${key}`
    await stage.http(node, path('records'), { json: named(key, TRANSIENT), signal })
    await stage.http(node, `${path('erase')}&now=${number % ROUNDS_PER_PURGE === 0}`, { method: 'POST', signal })
    erased.set(key, since(fromMs))
    const read = await stage.http<{ tombstone?: true }>(node, `${path('records')}&from=earliest`, { signal })
    if (!read.every(({ tombstone }) => tombstone))
      program.findings.push(finding('lost', `a read finds ${key} after its erasure`, since(fromMs)))
  })

  let lastErasure: Promise<void> | undefined
  return async () => {
    lastErasure ??= stage.client.topics.alter(TOPIC, { eraseWithinMs: 0 }).then(() => topic.erase('last'))
    await lastErasure
    const { pending } = await topic.erasure('last')
    const { findings } = await program.compare(TOPIC)
    if (pending.length > 0) return [...findings, finding('missing', `a purge is pending: ${JSON.stringify(pending)}`)]
    const folders = stage.cluster.nodes.map(({ layout }) => layout.dataDir)
    const left = filesWith(folders, new Map([...erased.keys()].map(key => [key, Buffer.from(`<${key}>`)])))
    return [
      ...findings,
      ...left.map(({ name, path }): Finding => finding('lost', `${path} has ${name}`, erased.get(name))),
    ]
  }
}
