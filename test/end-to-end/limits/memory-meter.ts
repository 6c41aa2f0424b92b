/** Loaded into a node with `--import`. Whoever connects to the socket in `MEMORY_METER` gets its bytes after a collection. */
import { createServer } from 'node:net'
import { isMainThread } from 'node:worker_threads'
import { collectGarbage } from '@millrace/record/testing'

const { MEMORY_METER } = process.env
if (MEMORY_METER !== undefined && isMainThread && process.argv.includes('serve')) {
  const server = createServer(async socket => {
    await collectGarbage()
    const { heapUsed, external } = process.memoryUsage()
    socket.end(String(heapUsed + external))
  })
  server.listen(MEMORY_METER).unref()
}
