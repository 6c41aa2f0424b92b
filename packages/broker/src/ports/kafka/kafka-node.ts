/** The node as Kafka clients see it. */
import { performance } from '@millrace/record/real-timers'
import type { NodeConfig } from '../../base/config/node-config.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { GroupCoordinator } from './group-coordinator.ts'
import { KafkaAddresses } from './kafka-addresses.ts'
import type { KafkaNode } from './kafka-call.ts'
import { CompressedFrames } from './records/compressed-frames.ts'

const LOG_AGAIN_MS = 60_000
/** The members of a service start within moments: they share one generation instead of one each. */
const GATHER_MS = 500

/** @param port on which this node listens */
export function kafkaNode(
  context: BrokerContext,
  config: Pick<NodeConfig, 'cluster' | 'kafka'>,
  port: number,
): KafkaNode {
  const { topics, directory, log } = context
  const isAlone = directory.nodes.length === 1
  const coordinator = new GroupCoordinator(topics, isAlone ? 0 : GATHER_MS)
  topics.consumers.kafkaMembers = (topic, group) => coordinator.consumersOf(topic, group)
  context.stopping.addEventListener('abort', () => coordinator.close(), { once: true })
  let loggedMs = Number.NEGATIVE_INFINITY
  return {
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
}
