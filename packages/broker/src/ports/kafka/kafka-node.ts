/** Creates the per-node state of the Kafka port. */
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { NodeConfig } from '../../base/config/node-config.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { GroupCoordinator } from './group-coordinator.ts'
import { recordMembers } from './groups/group-use.ts'
import { KafkaAddresses } from './kafka-addresses.ts'
import type { KafkaNode } from './kafka-call.ts'
import { CompressedFrames } from './records/compressed-frames.ts'

const LOG_AGAIN_MS = 60_000
/** Initial rebalance delay, so that members that start together share one generation. */
const GATHER_MS = 500
/**
 * Interval for marking consumer groups with members as used. A shorter-lived member that commits nothing may be missed.
 */
const RECORD_MEMBERS_MS = 1_000

/** @param port this node's Kafka port */
export function kafkaNode(
  context: BrokerContext,
  config: Pick<NodeConfig, 'cluster' | 'kafka'>,
  port: number,
): KafkaNode {
  const { topics, directory, log } = context
  const isAlone = directory.nodes.length === 1
  const coordinator = new GroupCoordinator(topics, isAlone ? 0 : GATHER_MS)
  topics.consumers.kafka.members = (topic, group) => coordinator.consumersOf(topic, group)
  let loggedMs = Number.NEGATIVE_INFINITY
  const node: KafkaNode = {
    context,
    addresses: new KafkaAddresses(context, config, port),
    coordinator,
    compressedFrames: new CompressedFrames(),
    createsTopics: config.kafka.autoCreateTopics,
    logWaiting: reason => {
      const nowMs = performance.now()
      if (nowMs - loggedMs < LOG_AGAIN_MS) return
      loggedMs = nowMs
      log.warn(`Kafka clients have to wait: ${reason}`)
    },
  }
  const timer = setInterval(() => recordMembers(node), RECORD_MEMBERS_MS).unref()
  const stop = (): void => {
    clearInterval(timer)
    coordinator.close()
  }
  context.stopping.addEventListener('abort', stop, { once: true })
  return node
}
