/** Liveness and readiness, for the client port and the admin port alike. */
import { Permission } from '@millrace/proto'
import type { CallAccess } from '../../../access/call-access.ts'
import type { NodeResponse } from '../../../base/support/node-http.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import { sendJson } from '../http-error.ts'

/** Succeeds whenever the event loop runs, since a restart could fix nothing else. */
export function livezRoute(response: NodeResponse): void {
  sendJson(response, 200, { status: 'live' })
}

interface HealthCall {
  readonly context: Pick<BrokerContext, 'readiness'>
  readonly access: CallAccess
  readonly response: NodeResponse
}

/**
 * Responds 200 if this node is ready for clients, else 503 with the reasons. Unavailable partitions on a ready node are
 * listed as warnings. Only topics that the caller may see are named.
 */
export function readyzRoute({ context, access, response }: HealthCall): void {
  const { readiness } = context
  const mayKnow = (topic: string): boolean => access.may(Permission.KNOW_TOPIC, topic)
  const reasons = readiness.reasons(mayKnow)
  const isReady = reasons.length === 0
  const mayAsk = access.may(access.needForState)
  const warnings = isReady && mayAsk ? readiness.warnings(mayKnow) : []
  const shown = isReady || mayAsk ? reasons : ['only callers with a token see why']
  const status = isReady ? 'ready' : 'not ready'
  sendJson(response, isReady ? 200 : 503, { status, reasons: shown, ...(warnings.length > 0 && { warnings }) })
}
