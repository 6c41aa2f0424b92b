/** The argument of an HTTP route's handler. */
import type { DescMethodUnary, MessageInitShape } from '@bufbuild/protobuf'
import type { CallAccess } from '../../access/call-access.ts'
import type { NodeRequest, NodeResponse } from '../../base/support/node-http.ts'
import type { RoundRobin } from '../../core/append/plain-append.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { AnswerOf } from '../../core/cluster/call-options.ts'

export interface RouteCall {
  readonly context: BrokerContext
  readonly roundRobin: RoundRobin
  readonly access: CallAccess
  /** Topic name from the URL path, or '' if the route has none. */
  readonly topic: string
  readonly group: string
  /** The resource named in the URL path: the id of a scheduled record or a flow, or the name of a file or a stream. */
  readonly id: string
  readonly query: string
  readonly request: NodeRequest
  readonly response: NodeResponse
  /** Calls a unary method with the sender's permissions. The call is cancelled if the sender disconnects. */
  readonly call: <M extends DescMethodUnary>(method: M, request: MessageInitShape<M['input']>) => Promise<AnswerOf<M>>
}
