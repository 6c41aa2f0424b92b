import type { JoinRequest } from '@millrace/kafka'

/** The first join of a consumer that names no topic. */
export const MEMBER: JoinRequest = {
  memberId: '',
  instanceId: null,
  clientId: 'a',
  address: '127.0.0.1',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: new Uint8Array(0) }],
  needsId: false,
  maySkipAssignment: false,
}
