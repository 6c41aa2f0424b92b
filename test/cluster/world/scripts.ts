/** Lets `spawn` start nodes, commands and workers as simulated processes, so that the testkit's clusters work as they are. */
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import { loadConfig, serveNode } from '@millrace/broker'
import { nodeLog } from '../../../packages/broker/src/node/node-log.ts'
import { moduleUrl } from '../../../packages/cli/src/process/entry-point.ts'
import { buildProgram, runProgram } from '../../../packages/cli/src/program.ts'
import { streamTerminal } from '../../../packages/cli/src/terminal/terminal.ts'
import { currentWorld, type ProcessIo, scripts } from '../../../packages/testkit/src/world/index.ts'
import { WORKER_MAIN } from '../table/base/workers.ts'
import { runWorker } from '../table/worker-main.ts'
// The product imports these modules on first use, which a run must not do.
import '../../../packages/broker/src/offline/archive/index.ts'
import '../../../packages/certificates/src/index.ts'
import '../../../packages/log-store/src/offline/index.ts'
import '../../../packages/topics/src/offline/index.ts'

await buildProgram(streamTerminal(process.stdout, process.stderr))

// The SDK warns of some calls that a seed draws.
process.removeAllListeners('warning').on('warning', ({ message }) => currentWorld()?.log(`warning: ${message}`))

scripts.set(WORKER_MAIN, { host: () => 'workers', main: runWorker })
scripts.set(fileURLToPath(moduleUrl('main')), {
  host: args => (args[0] === 'serve' ? /node-\d+/.exec(args[2]!)![0] : 'operator'),
  main: (args, io) =>
    args[0] === 'serve'
      ? serve(args[2]!, io)
      : runProgram(args, streamTerminal(io.stdout as NodeJS.WriteStream, io.stderr)),
})

/** `millrace serve` without its settings of V8, its lifeline and its thread for compaction. */
async function serve(file: string, io: ProcessIo): Promise<number> {
  const world = currentWorld()!
  const stop = new AbortController()
  const { signal } = stop
  io.on('SIGTERM', () => stop.abort())
  const failed = Promise.withResolvers<never>()
  failed.promise.catch(() => undefined)
  const write = (line: string): void => {
    world.logLines++
    world.log(line.trimEnd())
  }
  let isRemoved = false
  const onRemoved = (error: unknown): void => {
    isRemoved = true
    failed.reject(error)
  }
  try {
    const config = loadConfig({ file })
    const log = nodeLog(config.log.level, config.node, { write })
    const node = await serveNode(config, { onFatal: failed.reject, onRemoved, signal, log })
    if (!signal.aborted) await Promise.race([once(signal, 'abort'), failed.promise])
    await node.close()
    return 0
  } catch (error) {
    // An event could restart the node before a check notices its end.
    if (!isRemoved && error !== signal.reason) world.fail(`has ended by itself: ${inspect(error)}`)
    io.stderr.write(`millrace: ${error}\n`)
    return error === signal.reason ? 0 : 1
  }
}
