/** Connects for a command about one stream, whose data stays bytes. */
import type { Stream } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { describeCluster } from '../../cluster/node-api.ts'
import { type ClusterFlags, clusterOf } from '../../options/common-options.ts'
import { stopSignal } from '../../process/stop-signal.ts'
import { Interrupted } from '../../terminal/cli-error.ts'
import { noteConnectionProblems } from '../../terminal/connection-notes.ts'
import type { Terminal } from '../../terminal/terminal.ts'

export interface StreamWork {
  /** @param contentType of what is appended */
  readonly open: (contentType?: string) => Stream<Uint8Array>
  /** Fires at Ctrl-C. */
  readonly signal: AbortSignal
}

/** @throws Interrupted, and what `work` throws */
export async function withStream<T>(
  terminal: Terminal,
  flags: ClusterFlags,
  topic: string,
  name: string,
  work: (stream: StreamWork) => Promise<T>,
): Promise<T> {
  const cluster = clusterOf(flags)
  using stop = stopSignal()
  // The SDK would wait for a cluster to come up; a person would rather know at once.
  await describeCluster(cluster).catch((error: unknown) => {
    // A signed token is good for its streams only. The refusal shows that a node answers.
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

/** Whether a stream of this type holds messages. */
export function isJson(contentType: string): boolean {
  return /^application\/json\s*(;|$)/i.test(contentType)
}
