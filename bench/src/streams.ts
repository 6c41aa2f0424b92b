/**
 * A stream for each chat session: how long a chunk takes to its reader and what it costs, beside other systems, and what idle
 * sessions and open readers cost a node. A chunk that is lost, repeated or out of order fails the run; no speed is judged.
 */
import { describeMachine } from './peers/report.ts'
import { measureLatency } from './streams/latency.ts'
import { measureIdleSessions, measureLeases, measureOpenReaders } from './streams/memory.ts'
import { type PartName, type StreamOptions, streamOptions } from './streams/options.ts'
import { untilInterrupted } from './until-interrupted.ts'

const EXIT_USAGE = 2

const PARTS: Readonly<Record<PartName, (options: StreamOptions, signal: AbortSignal) => Promise<void>>> = {
  latency: measureLatency,
  sessions: measureIdleSessions,
  leases: measureLeases,
  readers: measureOpenReaders,
}

/** `pnpm bench streams [--quick] [--only PARTS] [--systems …] [--seconds 60] [--rate 1000] [--partitions 1] [--profile FOLDER] [--dir FOLDER]` */
export async function benchStreams(args: readonly string[]): Promise<void> {
  let options: StreamOptions
  try {
    options = streamOptions(args)
  } catch (error) {
    process.stderr.write(`bench streams: ${(error as Error).message}\n`)
    process.exitCode = EXIT_USAGE
    return
  }
  await untilInterrupted(async signal => {
    process.stdout.write(`${describeMachine()}\n`)
    if (options.quick) process.stdout.write('a quick run shows that the benchmark works, and measures nothing\n')
    for (const part of options.parts) await PARTS[part](options, signal)
  })
}
