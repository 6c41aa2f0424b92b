/** Refuses the topics that a copy of their records would misrepresent. It runs before the target is created. */
import { type Topic as DescribedTopic, LogService } from '@millrace/proto'
import { keyHash, partitionOf } from '@millrace/record'
import { ask } from '../cluster/node-api.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatCount, formatCounted } from '../terminal/quantities.ts'
import { batchesOf, type CopyEnd, type CopyWatch, naming, type PartitionRange } from './copy-end.ts'

export interface SourceTopic {
  readonly side: CopyEnd
  readonly described: DescribedTopic
  readonly ranges: readonly PartitionRange[]
}

/** @throws CliError with the reason and a remedy */
export async function checkSource(source: SourceTopic, allowsMovedKeys: boolean, watch: CopyWatch): Promise<void> {
  checkErasures(source.described)
  await naming(source.side, checkFlows(source.side, watch))
  await naming(source.side, checkStreams(source, watch))
  if (!allowsMovedKeys) await checkMovedKeys(source, watch)
}

/** Readers get an erased key's records until they are purged, and the target would never purge them. */
function checkErasures({ name, partitions }: DescribedTopic): void {
  const pending = partitions.find(({ pendingPurge }) => pendingPurge !== undefined)
  if (pending === undefined) return
  throw refusal(
    `${name}/${pending.partition} still has records of erased keys, which a copy would keep. Purge them first, with one of those keys: millrace erase ${name} KEY --now --wait`,
  )
}

async function checkFlows({ client, topic: { name } }: CopyEnd, { signal }: CopyWatch): Promise<void> {
  for await (const { id } of client.flows.list(name, { state: 'waiting', signal }))
    throw refusal(
      `${name} has waiting flows, such as ${JSON.stringify(id)}, whose last records a copy would never release. Finish or cancel them first: millrace flows list ${name}`,
    )
}

/** Control records refer to offsets, also of other partitions, and only a stream's leader can write them. */
async function checkStreams({ side, described, ranges }: SourceTopic, watch: CopyWatch): Promise<void> {
  const { name, id: topicId } = described
  for (const { partition, start, end, mayHaveGaps } of ranges) {
    for (let from = start; mayHaveGaps && from < end; ) {
      watch.signal.throwIfAborted()
      watch.onProgress(`looking for streams in ${name}/${partition}: offset ${formatCount(from)}`)
      const range = { partitions: [partition], controlFrom: BigInt(from), controlEnd: BigInt(end) }
      const answer = await ask(side.cluster, LogService.method.listOffsets, { topic: name, topicId, ...range })
      const { controlOffsets, controlNext } = answer.partitions[0]!
      if (controlOffsets.length > 0) throw streamsRefusal(name)
      if (controlNext <= from) break
      from = Number(controlNext)
    }
  }
}

export function streamsRefusal(topic: string): CliError {
  return refusal(
    `${topic} has streams, and a copy would turn them into plain records without their state and forks. Read each stream and append it to a new one instead`,
  )
}

/** Consumer groups order a moved key by the topic's history of added partitions, which a new topic lacks. */
async function checkMovedKeys({ side, described, ranges }: SourceTopic, watch: CopyWatch): Promise<void> {
  // Scheduled records stay in the partitions with which the topic was created.
  if (described.schedulePartitions === ranges.length) return
  for (const { partition, start } of ranges) {
    let checked = 0
    for await (const records of batchesOf(side, { partition, offset: start }, watch.signal)) {
      watch.onProgress(`looking for moved keys in ${described.name}/${partition}: ${formatCounted(checked, 'record')}`)
      for (const { keyBytes, offset } of records) {
        checked++
        if (keyBytes === null || partitionOf(keyHash(keyBytes), ranges.length) === partition) continue
        throw refusal(
          `${described.name} got more partitions, which moved the key at offset ${offset} of partition ${partition}. Consumer groups of a copy could handle such a key's records out of order; --allow-moved-keys accepts that`,
        )
      }
    }
  }
}

export function refusal(message: string): CliError {
  return new CliError(message, EXIT.usage)
}
