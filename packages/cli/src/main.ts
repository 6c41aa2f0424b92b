#!/usr/bin/env node
import { nodeTooOld } from './process/node-version.ts'
/** Entry point of the `millrace` command. */
import { EXIT } from './terminal/exit-code.ts'

const versionError = nodeTooOld(process.versions.node, process.execPath)
if (versionError !== undefined) {
  process.stderr.write(versionError)
  process.exit(EXIT.failed)
}
const { collectYoungBuffersFirst } = await import('@millrace/client/v8')
const { useCompileCache } = await import('./process/compilation.ts')
const { respectNohup } = await import('./process/hang-up.ts')
respectNohup()
collectYoungBuffersFirst()
useCompileCache()
// The backup commands pass all data through buffers, as a node does.
if (process.argv[2] === 'backup') (await import('./process/buffer-sweep.ts')).sweepYoungBuffers('backup')
// Imported after useCompileCache(), so that these modules load from the compile cache.
const { runProgram } = await import('./program.ts')
const { processTerminal } = await import('./terminal/terminal.ts')
const { noteSdkWarnings } = await import('./process/sdk-warnings.ts')
const terminal = processTerminal()
noteSdkWarnings(text => terminal.note(text))
const exitCode = await runProgram(process.argv.slice(2), terminal)
await terminal.flush()
process.exit(exitCode === EXIT.done ? process.exitCode : exitCode)
