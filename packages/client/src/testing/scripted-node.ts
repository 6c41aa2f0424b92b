/** A node in this process whose answers about results a test decides. Its topic `jobs` has one partition, all others four. */
import { createRouterTransport } from '@connectrpc/connect'
import {
  type AppendAllRequest,
  ClusterService,
  type EndedAs,
  encodeOffsets,
  GroupService,
  ResultService,
  type SettledRecords,
  TopicService,
} from '@millrace/proto'
import { FEATURE_LEVEL, type MillraceError, RecordSetReader } from '@millrace/record'
import type { Client } from '../client.ts'
import type { ConnectOptions } from '../client-options.ts'
import { connect } from '../index.ts'
import { GroupNode } from './group-node.ts'
import { detailOf, wireError } from './wire-errors.ts'

const URL = 'http://scripted.invalid'
const FENCE = 1n

export class ScriptedNode {
  readonly group: GroupNode = new GroupNode()
  readonly appends: AppendAllRequest[] = []
  featureLevel: number = FEATURE_LEVEL
  topicId = 1n
  /** Asked before a topic other than `jobs` is described. @returns why it is not */
  describing: () => Promise<MillraceError | undefined> | MillraceError | undefined = () => undefined
  /** Asked for each call of `AppendAll`. @returns why it fails */
  appending: () => Promise<MillraceError | undefined> | MillraceError | undefined = () => undefined

  constructor() {
    this.group.answersSettlements = false
  }

  get settlements(): readonly SettledRecords[] {
    return this.group.requests.flatMap(({ settlements }) => settlements)
  }

  connect(options: ConnectOptions = {}): Client {
    const transport = createRouterTransport(router => {
      router.service(GroupService, { consume: requests => this.group.consume(requests) })
      router.service(ClusterService, { describeCluster: () => ({ node: 1, nodes: [{ node: 1, clientUrl: URL }] }) })
      router.service(TopicService, { describeTopic: ({ name }) => this.#describe(name) })
      router.service(ResultService, { appendAll: request => this.#appendAll(request) })
    })
    return connect({ urls: [URL], dial: () => ({ transport, reset: () => {} }) }, options)
  }

  /** Hands out the records from offset 0 on, one for each lock. */
  handOut(locks: number[]): void {
    const offsets = locks.map((_, offset) => offset)
    const records = offsets.map(offset => ({ offset: BigInt(offset) }))
    const value = { fence: FENCE, offsets: encodeOffsets(offsets), locks, attempts: [0], records }
    this.group.send({ events: [{ event: { case: 'handedOut', value } }] })
  }

  /** After a join: the member still holds these records. */
  holds(offsets: readonly number[]): void {
    this.group.send({
      events: [{ event: { case: 'holds', value: { fence: FENCE, offsets: encodeOffsets(offsets) } } }],
    })
  }

  end(offsets: readonly number[], endedAs: EndedAs, refusal?: MillraceError): void {
    const value = {
      fence: FENCE,
      offsets: encodeOffsets(offsets),
      endedAs,
      ...(refusal && { refusal: detailOf(refusal) }),
    }
    this.group.send({ events: [{ event: { case: 'ended', value } }] })
  }

  async #describe(name: string) {
    const error = name === 'jobs' ? undefined : await this.describing()
    if (error !== undefined) throw wireError(error)
    const partitions = Array.from({ length: name === 'jobs' ? 1 : 4 }, (_, partition) => ({ partition, leaderNode: 1 }))
    return { topic: { name, id: this.topicId, partitions }, featureLevel: this.featureLevel }
  }

  /** The records of partition n begin at offset 100 × n. */
  async #appendAll(request: AppendAllRequest) {
    this.appends.push(request)
    const error = await this.appending()
    if (error !== undefined) throw wireError(error)
    const appended = [request, ...request.others].map(({ partition, recordSet }) => {
      return { partition, baseOffset: BigInt(100 * partition), count: new RecordSetReader(recordSet).count }
    })
    return { appended }
  }
}
