/** `millrace log`: inspects the data folder of a stopped node. */
import type { DumpOptions } from '@millrace/log-store/offline'
import { Command } from 'commander'
import { jsonOption } from '../options/common-options.ts'
import { printDump } from '../reports/dump-print.ts'
import { verifyAndReport } from '../reports/verify-report.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT, type ExitCode } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface VerifyFlags {
  readonly json?: boolean
}

interface DumpFlags extends DumpOptions {
  readonly rounds?: boolean
  readonly json?: boolean
}

export function logCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  const log = new Command('log').description('inspect the data folder of a stopped node')
  log.addCommand(
    new Command('verify')
      .description(
        'check every checksum in a data folder, and that its files agree; exit code 1 if anything is damaged',
      )
      .argument('<DIR>', 'the data folder of a node; nothing in it is changed')
      .addOption(jsonOption())
      .action(async (dir: string, { json }: VerifyFlags) => {
        const isWhole = await withExitCode(verifyAndReport(terminal, dir, json === true))
        if (!isWhole) setExitCode(EXIT.failed)
      }),
  )
  log.addCommand(
    new Command('dump')
      .description('print the logs in a data folder, one line per entry; exit code 1 if anything is damaged')
      .argument('<DIR>', 'the data folder of a node; nothing in it is changed')
      .option('--group <N>', 'only this Raft group; 0 is the catalogue', text => parseCount(text, '--group', 0))
      .option('--from <INDEX>', 'start at this log index', text => parseCount(text, '--from', 0))
      .option('--rounds', 'also print segments and rounds, before their entries')
      .addOption(jsonOption('one JSON object per line'))
      .action(async (dir: string, { group, from, rounds, json }: DumpFlags) => {
        if (from !== undefined && group === undefined)
          throw new CliError('--from INDEX needs --group: every group counts its own entries', EXIT.usage)
        const what = { ...(group === undefined ? {} : { group }), ...(from === undefined ? {} : { from }) }
        const form = { rounds: rounds === true, json: json === true }
        const isWhole = await withExitCode(printDump(terminal, dir, what, form))
        if (!isWhole) setExitCode(EXIT.failed)
      }),
  )
  return log
}

const EXIT_OF: Readonly<Record<string, ExitCode>> = {
  FOLDER_IN_USE: EXIT.inUse,
  IDENTITY: EXIT.usage,
  OUT_OF_RANGE: EXIT.usage,
}

/** Converts a log store error into a CliError with the matching exit code. */
async function withExitCode<T>(work: Promise<T>): Promise<T> {
  try {
    return await work
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? EXIT_OF[String(error.code)] : undefined
    if (code === undefined) throw error
    throw new CliError((error as Error).message, code, { cause: error })
  }
}
