/** Events that come from other users of the same topics. */
import type { ClusterEvent } from '../base/parts.ts'
import { readNames, topicOf } from '../base/records.ts'
import { until } from '../base/stage.ts'

/** Each topic gets a group whose handlers never end, and a reader that stops reading. One node is down for the questions. */
export const standsStill: ClusterEvent = async (stage, programs) => {
  const client = stage.connect({ closeTimeoutMs: 100 })
  const hang = async (name: string): Promise<void> => {
    const [topic, begun] = [topicOf(client, name), Promise.withResolvers<void>()]
    const worker = topic.consume({ group: 'hanging' }).run(() => new Promise(() => begun.resolve()))
    await Promise.race([begun.promise, worker.finished])
    await topic.read({ from: 'earliest', live: true })[Symbol.asyncIterator]().next()
  }
  await Promise.all([...stage.topics.keys()].map(hang))
  await programs.progress()
  await stage.victim.crash()
  await Promise.all([programs.progress(), programs.ask()])
  await stage.victim.restart()
}

/** Nothing happens to the cluster: the questions come in by other ways while the programs run. */
export const otherWayIn: ClusterEvent = async (_, programs) => {
  await programs.ask()
}

/** A consumer group gets every record of each topic. One node is down, so that the questions can make results late. */
export const anotherReads: ClusterEvent = async (stage, programs) => {
  await stage.victim.crash()
  await programs.progress()
  const audit = async (topic: string): Promise<void> => {
    const seen = new Set<string>()
    const worker = topicOf(stage.client, topic)
      .consume({ group: 'audit' })
      .run(record => void (record.isTombstone || seen.add(record.value.name)), { concurrency: 8 })
    const stored = await until(`a record in ${topic}`, async () => {
      const names = await readNames(stage.client, topic)
      return names.length > 0 && names
    })
    await until(`a worker to get all records of ${topic}`, () => stored.every(name => seen.has(name)))
    await worker.stop()
  }
  await Promise.all([programs.ask(), ...[...stage.topics.keys()].map(audit)])
  await stage.victim.restart()
}
