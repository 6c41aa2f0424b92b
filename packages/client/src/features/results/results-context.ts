/** The parts of the client that results, atomic appends and flows use. */
import type { Tracing } from '../../base/tracing.ts'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import type { AppendBuffer } from '../../producer/append-buffer.ts'
import type { TopicProducer } from '../../producer/topic-producer.ts'
import type { ConnectionPool } from '../../transport/connection.ts'
import type { RecordPlacement } from './record-placement.ts'
import type { RetriedCalls } from './retried-calls.ts'
import type { TargetTopics } from './target-topics.ts'

export interface ResultsContext {
  readonly directory: ClusterDirectory
  readonly connections: ConnectionPool
  readonly buffer: AppendBuffer
  /**
   * Returns a topic's producer.
   * @throws SHUTTING_DOWN
   */
  readonly producer: (topic: string) => TopicProducer
  readonly calls: RetriedCalls
  readonly targets: TargetTopics
  readonly placement: RecordPlacement
  readonly tracing: Tracing | undefined
  readonly appendTimeoutMs: number
  readonly attemptTimeoutMs: number
}
