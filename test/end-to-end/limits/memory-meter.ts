/**
 * Loaded into a node with `--import`. It listens in the folder `MEMORY_METER`, on a socket that is named by its process id.
 * Whoever connects gets the node's bytes after a collection.
 */
import { createServer } from 'node:net'
import { join } from 'node:path'
import { isMainThread } from 'node:worker_threads'
import { collectGarbage } from '@millrace/record/testing'

const { MEMORY_METER } = process.env
if (MEMORY_METER !== undefined && isMainThread && process.argv.includes('serve')) {
  const server = createServer(async socket => {
    await collectGarbage()
    const { heapUsed, external } = process.memoryUsage()
    socket.end(String(heapUsed + external))
  })
  server.listen(join(MEMORY_METER, String(process.pid))).unref()
}
