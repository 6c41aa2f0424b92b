import type { BrokerContext } from '../cluster/broker-context.ts'
import type { Streams } from './streams.ts'

export function streamsOf(_context: BrokerContext): Streams {
  throw new Error('not written yet')
}
