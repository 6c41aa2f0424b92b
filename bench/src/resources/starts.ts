/** The time from the start of three nodes to the first acknowledged append. */
import { AskedProcess } from '../catch-up/asked-process.ts'
import { monotonicMs } from '../peers/process-figures.ts'
import { median } from '../statistics.ts'
import { type BuiltCluster, foundBuiltCluster } from './built-cluster.ts'
import type { FirstAppend } from './client-process.ts'

export async function measureStarts(starts: number, signal: AbortSignal): Promise<void> {
  const client = await AskedProcess.start('../resources/client-process.ts', {}, 'the client')
  await using _client = { [Symbol.asyncDispose]: () => client.kill() }
  const fresh: number[] = []
  const again: number[] = []
  for (let turn = 0; turn < starts; turn++) {
    await using cluster = await foundBuiltCluster()
    fresh.push(await startToFirstAppend(cluster, client, `fresh-${turn}`))
    await cluster.local.stop()
    signal.throwIfAborted()
    again.push(await startToFirstAppend(cluster, client, `again-${turn}`))
    signal.throwIfAborted()
  }
  process.stdout.write('from the start of three processes to the first acknowledged append to a new topic\n')
  printTimes('over empty folders', fresh)
  printTimes('over the same folders again', again)
}

async function startToFirstAppend({ local }: BuiltCluster, client: AskedProcess, topic: string): Promise<number> {
  const startedMs = monotonicMs()
  const request: FirstAppend = { urls: local.urls, topic }
  const [acknowledgedMs] = await Promise.all([client.ask(request), ...local.nodes.map(node => node.start())])
  const ms = (acknowledgedMs as number) - startedMs
  process.stderr.write(`${topic}: ${ms.toFixed(0)} ms\n`)
  return ms
}

function printTimes(what: string, samples: number[]): void {
  // Sorts them.
  const middle = median(samples)
  const range = `${samples[0]?.toFixed(0)}–${samples.at(-1)?.toFixed(0)} ms`
  process.stdout.write(`  ${what.padEnd(30)}median ${middle.toFixed(0)} ms, ${range} in ${samples.length} starts\n`)
}
