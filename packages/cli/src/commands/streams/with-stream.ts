/** Opens a connection for a command that works on one stream's raw bytes. */
import type { Stream } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { describeCluster } from '../../cluster/node-api.ts'
import { type ClusterFlags, clusterOf } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import { Interrupted } from '../../terminal/cli-error.ts'
import { noteConnectionProblems } from '../../terminal/connection-notes.ts'
import type { Terminal } from '../../terminal/terminal.ts'

export interface StreamWork {
  /** @param contentType content type of the appended data */
  readonly open: (contentType?: string) => Stream<Uint8Array>
  /** Aborted when the user presses Ctrl-C. */
  readonly signal: AbortSignal
}

/**
 * Connects, and runs `work` on a stream.
 * @throws Interrupted after Ctrl-C
 */
export async function withStream<T>(
  terminal: Terminal,
  flags: ClusterFlags,
  topic: string,
  name: string,
  work: (stream: StreamWork) => Promise<T>,
): Promise<T> {
  const cluster = clusterOf(flags)
  using stop = stopSignal()
  // Fail fast if the cluster is down; the SDK would wait for it.
  await describeCluster(cluster).catch((error: unknown) => {
    // A token that is limited to streams may not make this probe, but the refusal still proves that a node is up.
    if (!(error instanceof MillraceError && error.code === 'PERMISSION_DENIED')) throw error
  })
  const { bytes, connect } = await import('@millrace/client')
  await using client = connect(cluster.urls, cluster.clientOptions)
  using _notes = noteConnectionProblems(client.status$, line => terminal.note(line))
  const open = (contentType?: string): Stream<Uint8Array> =>
    client.topic(topic, { value: contentType === undefined ? bytes : { ...bytes, contentType } }).stream(name)
  try {
    return await work({ open, signal: stop.signal })
  } catch (error) {
    throw stop.signal.aborted ? new Interrupted() : error
  }
}

/** Whether a stream of this content type holds JSON messages instead of raw bytes. */
export function isJson(contentType: string): boolean {
  return /^application\/json\s*(;|$)/i.test(contentType)
}
