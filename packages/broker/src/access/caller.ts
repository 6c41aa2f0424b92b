/** Who calls: what a request says about its sender, before anything is looked up. */
import { createHash } from 'node:crypto'
import { looksLikeToken, type Presented } from '@millrace/credentials'

export type Caller =
  /** Authentication is off. `isNode`: a node of the cluster, by its certificate. */
  | { readonly type: 'anyone'; readonly isNode: boolean }
  | { readonly type: 'node'; readonly node: number }
  /** `lacksPrefix`: it is probably something else, such as the name of a file. */
  | { readonly type: 'token'; readonly hash: string; readonly lacksPrefix?: boolean }
  | { readonly type: 'certificate'; readonly name: string }
  /** `isAttempt`: something was presented, and it does not count. */
  | { readonly type: 'unknown'; readonly reason: string; readonly isAttempt: boolean }

const NOTHING_PRESENTED =
  'this cluster needs a token or a client certificate: send the header Authorization: Bearer TOKEN (--token, MILLRACE_TOKEN)'

/** @param authorization the header */
export function callerOf(clusterId: string, presented: Presented, authorization: string | undefined): Caller {
  if (presented.type === 'node') {
    const { clusterId: other, node } = presented.owner
    if (other === clusterId) return { type: 'node', node }
    return unknown(`the certificate belongs to node ${node} of cluster ${other}, and this is cluster ${clusterId}`)
  }
  if (authorization !== undefined) {
    // Twice where somebody has copied the word into a password or a form.
    const token = /^(?:Bearer +){1,2}"?([^\s"]+)"? *$/i.exec(authorization)?.[1]
    if (token === undefined) return unknown('the header Authorization is not of the form: Bearer TOKEN')
    return {
      type: 'token',
      hash: createHash('sha256').update(token).digest('hex'),
      lacksPrefix: !looksLikeToken(token),
    }
  }
  if (presented.type === 'client') return { type: 'certificate', name: presented.name }
  if (presented.type === 'refused') return unknown(presented.reason)
  return { type: 'unknown', reason: NOTHING_PRESENTED, isAttempt: false }
}

function unknown(reason: string): Caller {
  return { type: 'unknown', reason, isAttempt: true }
}
