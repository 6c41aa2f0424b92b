/** GET /v1/topics/{topic}/latest: the newest record of a key, in the same JSON format as a read. */
import { LogService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { renderRecord } from '../../../base/text/record-line.ts'
import { checkPartition, findTopic } from '../../../core/catalogue/topic-lookup.ts'
import { recordOf } from '../../../core/read/remote-read.ts'
import { sendJsonText } from '../http-error.ts'
import { keyParameter, numberParameter, parseQuery, wantsControl } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

export async function latestRoute({ context, topic, query, response, call }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['key', 'partition', 'streams'])
  const key = keyParameter(parameters)
  const named = numberParameter(parameters, 'partition')
  // Validate the partition here: a number too large for its protobuf field could not be forwarded.
  if (named !== undefined) checkPartition(await findTopic(context, topic, 0n, named), named)
  const partitions = named === undefined ? [] : [named]
  const request = { topic, key: Buffer.from(key), partitions, withControl: wantsControl(parameters) }
  const { record, partition } = await call(LogService.method.latest, request)
  if (record === undefined) {
    const where = named === undefined ? `topic ${topic}` : `${topic}/${named}`
    throw new MillraceError('UNKNOWN_KEY', `${where} has no record with the key ${JSON.stringify(key)}`)
  }
  const { offset, timestamp, data } = recordOf(record)
  sendJsonText(response, 200, renderRecord({ topic, partition, offset, timestamp, record: data }))
}
