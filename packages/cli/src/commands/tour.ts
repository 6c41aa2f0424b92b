/** Defines the options of `millrace tour`. */
import { Command } from 'commander'
import { jsonOption } from '../options/common-options.ts'
import { PACKAGE_FILE } from '../process/entry-point.ts'
import { EXIT, type ExitCode } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { runTour } from '../tour/tour.ts'
import { printTourReport, tourReportJson } from '../tour/tour-report.ts'

interface TourFlags {
  readonly input?: string
  readonly lines: number
  readonly dir?: string
  readonly json?: boolean
}

/** With fewer lines, the appends would finish before the tour can kill the leader. */
const LINES_MIN = 5000
const LINES_MAX = 5_000_000

export function tourCommand(terminal: Terminal, setExitCode: (code: ExitCode) => void): Command {
  return new Command('tour')
    .description('start three nodes, kill the leader during appends, and verify that nothing was lost')
    .option('--input <FILE>', 'the lines to append (default: a file of millrace)')
    .option(
      '--lines <N>',
      'repeat a shorter file up to this many',
      text => parseCount(text, '--lines', LINES_MIN, LINES_MAX),
      50_000,
    )
    .option('--dir <FOLDER>', 'keep data, logs and ledgers below this folder (default: a temporary one)')
    .addOption(jsonOption('print the result as JSON'))
    .action(async ({ input = PACKAGE_FILE, lines, dir, json }: TourFlags) => {
      const report = await runTour(terminal, { input, lines, ...(dir === undefined ? {} : { dir }) })
      if (json === true) terminal.print(JSON.stringify(tourReportJson(report)))
      else printTourReport(terminal, report)
      if (!report.ok) setExitCode(EXIT.failed)
    })
}
