/**
 * A generated cluster id ends with a checksum of the founding nodes, so that it cannot be used with another node list.
 * Otherwise a node that lost its folder could be re-initialised with the old id and fewer nodes. It would bootstrap a
 * second cluster that its former peers mistake for theirs, and vote without remembering its earlier votes.
 */
import { randomUUID } from 'node:crypto'
import { crc32 } from '@millrace/record'
import { StartError } from '../../base/support/start-error.ts'

const MARK = '~'

/**
 * Generates a random cluster id, which is valid only with the given nodes.
 * @param nodes ids of all founding nodes
 */
export function newClusterId(nodes: readonly number[]): string {
  return `${randomUUID()}${MARK}${checksumOf(nodes)}`
}

/**
 * Validates a cluster id from the operator: 1 to 64 printable characters. A generated id ends in a checksum of the
 * founding node ids, which must match.
 *
 * @throws StartError CONFIG_INVALID
 */
export function checkClusterId(clusterId: string, nodes: readonly number[]): string {
  if (!/^[\x21-\x7e]{1,64}$/.test(clusterId)) {
    throw new StartError(
      'CONFIG_INVALID',
      `cluster id ${JSON.stringify(clusterId)}: must be 1 to 64 printable ASCII characters without spaces`,
    )
  }
  if (mayBeFoundedBy(clusterId, nodes)) return clusterId
  const list = nodes.toSorted((a, b) => a - b).join(', ')
  throw new StartError(
    'CONFIG_INVALID',
    `cluster id ${clusterId} was made for another list of founding nodes than ${list}: cluster.nodes has to be the same on all nodes when a cluster is founded. A node of a cluster that exists, and whose folder is lost, is prepared with millrace init --join. Nothing was changed`,
  )
}

/** Returns false if the cluster id was generated for a different set of founding nodes. */
export function mayBeFoundedBy(clusterId: string, nodes: readonly number[]): boolean {
  const checksum = /~([0-9a-f]{8})$/.exec(clusterId)?.[1]
  return checksum === undefined || checksum === checksumOf(nodes)
}

function checksumOf(nodes: readonly number[]): string {
  const list = nodes.toSorted((a, b) => a - b).join(',')
  return crc32(new TextEncoder().encode(list)).toString(16).padStart(8, '0')
}
