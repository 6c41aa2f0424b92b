/** Named byte streams in topics with keys, as in the Durable Streams protocol. */

import { ConsoleService, StreamService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { PARTITION_ITEMS_MAX } from '../../core/calls/core-limits.ts'
import { onLeadingNodes } from '../../core/calls/routing.ts'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { findCreations } from './find-creations.ts'
import { listStreams } from './list-streams.ts'
import { NodeStreams } from './node-streams.ts'
import { renewLeases } from './renew-leases.ts'
import { appendToStream, createStream, deleteStream, describeStream } from './stream-service.ts'
import type { Streams } from './streams.ts'
import { viewStream } from './view-stream.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly streams: Streams
  }
}

const streams = StreamService.method

export const STREAMS: BrokerFeature<'streams'> = {
  createState: context => new NodeStreams(context),
  calls: [
    onThisNode(streams.createStream, createStream),
    onThisNode(streams.appendToStream, appendToStream),
    onThisNode(streams.deleteStream, deleteStream),
    onThisNode(streams.renewLeases, renewLeases),
    onThisNode(streams.describeStream, describeStream),
    onThisNode(streams.listStreams, listStreams),
    onLeadingNodes(streams.findCreations, findCreations),
    onThisNode(ConsoleService.method.viewStream, viewStream),
  ],
  requestLimits: {
    lists: {
      'RunStepsRequest.steps': 256,
      'AppendToStreamsRequest.calls': 256,
      'RenewLeasesRequest.partitions': PARTITION_ITEMS_MAX,
      'StreamOrigin.parts': LIMITS.streamSourcesMax,
      'FindCreationsRequest.ends': PARTITION_ITEMS_MAX,
    },
    longTexts: {},
  },
  metrics: 'no metrics',
  // The memory of live stream reads is counted together with all other reads.
  memoryBytes: 'only in its replicas',
  // Stream control records count as ordinary records in the log's size.
  logBytes: 'holds nothing',
  // Reads detect lost records themselves, by comparing the timelines of a forked stream and its sources.
  restore: 'nothing to reconcile',
}
