/** Overwrites one key fast enough for folds to follow each other. The other keys are written once, and have to stay. */
import { finding } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, TRANSIENT } from '../base/records.ts'
import { isUpgraded } from '../events/upgrade.ts'

const TOPIC = 'compacted'
const CHANGES_PER_ROUND = 4

export const compaction: Feature = async program => {
  const { stage } = program
  const topic = await program.createTopic(TOPIC, true)
  const changes = Array.from({ length: CHANGES_PER_ROUND }, () => ({ key: 'busy', value: named('busy', TRANSIENT) }))

  program.repeat('changes', async number => {
    const value = named(`quiet-${number}`)
    await program.append(value.name, () => topic.append({ key: value.name, value }))
    await topic.appendMany(changes)
  })

  // An event may create the topic again, or restore its earlier settings.
  program.repeatUnretried('settings', async (_, node, signal) => {
    const [described] = await stage.http<{ config: { keep?: string } }>(node, `/v1/topics/${TOPIC}`, { signal })
    if (described!.config.keep === undefined && isUpgraded(stage.cluster))
      await stage.http(node, `/v1/topics/${TOPIC}`, { method: 'PATCH', json: { keep: 'latest' }, signal })
  })

  /** Folds must still work after the events, so this change has to disappear. */
  let replaced: number | undefined
  return async () => {
    replaced ??= (await topic.append(changes[0]!)).offset
    for (let i = 0; i < 8; i++) await topic.appendMany(changes)
    const { findings } = await program.compare(TOPIC)
    for await (const { records } of topic.read({ key: 'busy', from: 'earliest' }))
      if ([...records].some(({ offset }) => offset <= replaced!))
        return [...findings, finding('missing', 'no fold removes old values')]
    return findings
  }
}
