/**
 * Assembles the command tree, and maps errors to messages and exit codes. Importing this module has no side effects.
 */

import { BUILD_NAME } from '@millrace/broker/version'
import { withoutTokens } from '@millrace/credentials/secret-text'
import { Command, CommanderError } from 'commander'
import { closeLogins } from './sign-in/command-logins.ts'
import { CliError, describeError, exitCodeOf, Interrupted, OutputClosed } from './terminal/cli-error.ts'
import { EXIT, EXIT_MEANINGS, type ExitCode } from './terminal/exit-code.ts'
import type { Terminal } from './terminal/terminal.ts'

type MakeCommand = (
  terminal: Terminal,
  setExitCode: (code: ExitCode) => void,
  program: Command,
) => Command | Promise<Command>

/** Command factories, in help order. They import lazily, so that `serve`, for example, does not load the SDK. */
const COMMANDS: Readonly<Record<string, MakeCommand>> = {
  dev: async terminal => (await import('./commands/dev.ts')).devCommand(terminal),
  tour: async (terminal, setExitCode) => (await import('./commands/tour.ts')).tourCommand(terminal, setExitCode),
  append: async terminal => (await import('./commands/append.ts')).appendCommand(terminal),
  tail: async terminal => (await import('./commands/tail.ts')).tailCommand(terminal),
  get: async terminal => (await import('./commands/get.ts')).getCommand(terminal),
  unset: async terminal => (await import('./commands/unset.ts')).unsetCommand(terminal),
  erase: async terminal => (await import('./commands/erase.ts')).eraseCommand(terminal),
  streams: async terminal => (await import('./commands/streams.ts')).streamsCommand(terminal),
  consume: async terminal => (await import('./commands/consume.ts')).consumeCommand(terminal),
  topics: async terminal => (await import('./commands/topics.ts')).topicsCommand(terminal),
  schedules: async terminal => (await import('./commands/schedules.ts')).schedulesCommand(terminal),
  flows: async terminal => (await import('./commands/flows.ts')).flowsCommand(terminal),
  groups: async terminal => (await import('./commands/groups.ts')).groupsCommand(terminal),
  cluster: async (terminal, setExitCode) =>
    (await import('./commands/cluster.ts')).clusterCommand(terminal, setExitCode),
  certs: async terminal => (await import('./commands/certs.ts')).certsCommand(terminal),
  tokens: async terminal => (await import('./commands/tokens.ts')).tokensCommand(terminal),
  login: async terminal => (await import('./commands/sign-in/login.ts')).loginCommand(terminal),
  logout: async terminal => (await import('./commands/sign-in/logout.ts')).logoutCommand(terminal),
  whoami: async terminal => (await import('./commands/sign-in/whoami.ts')).whoamiCommand(terminal),
  backup: async (terminal, setExitCode) => (await import('./commands/backup.ts')).backupCommand(terminal, setExitCode),
  bench: async (terminal, setExitCode) => (await import('./commands/bench.ts')).benchCommand(terminal, setExitCode),
  serve: async terminal => (await import('./commands/serve.ts')).serveCommand(terminal),
  init: async terminal => (await import('./commands/init.ts')).initCommand(terminal),
  log: async (terminal, setExitCode) => (await import('./commands/log.ts')).logCommand(terminal, setExitCode),
  completion: async (terminal, _, program) =>
    (await import('./commands/completion.ts')).completionCommand(terminal, () => program),
}
/** The only command that needs the whole command tree. */
const NEEDS_ALL = 'completion'

/**
 * Builds the command tree, with only the `asked` command if that is enough.
 *
 * @param setExitCode for commands that print a result and still fail
 */
export async function buildProgram(
  terminal: Terminal,
  setExitCode: (code: ExitCode) => void = () => undefined,
  asked = '',
): Promise<Command> {
  const program = new Command('millrace')
    .description('A replicated event log: every acknowledged record is on the disks of a majority.')
    .version(BUILD_NAME, '--version', 'print the version and commit')
    .addHelpText('after', `\nExit codes:\n${exitCodeLines().join('\n')}`)
    .helpCommand(false)
  const names = Object.hasOwn(COMMANDS, asked) && asked !== NEEDS_ALL ? [asked] : Object.keys(COMMANDS)
  for (const name of names) program.addCommand(await COMMANDS[name]!(terminal, setExitCode, program))
  for (const command of allCommands(program)) configureCommand(command, terminal)
  return program
}

/** Returns a command and all its descendants. */
export function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)]
}

/** Runs one command line, prints any error as one line, and returns the exit code. */
export async function runProgram(given: readonly string[], terminal: Terminal): Promise<ExitCode> {
  // npm wants `--` before the arguments of a script. People write it for pnpm too, which passes it on.
  const args = given[0] === '--' ? given.slice(1) : given
  let exitCode: ExitCode = EXIT.done
  try {
    if (args.length === 0) throw new CliError('missing command: millrace --help lists the commands', EXIT.usage)
    const setExitCode = (code: ExitCode): void => {
      exitCode = code
    }
    // Accept `help` and `help tail` as aliases of --help.
    const words = args[0] === 'help' ? [...args.slice(1), '--help'] : [...args]
    const program = await buildProgram(terminal, setExitCode, words[0])
    await program.parseAsync(withoutSeparator(program, words), { from: 'user' })
    const loginProblem = await closeLogins()
    if (exitCode !== EXIT.done && loginProblem !== undefined) terminal.note(`millrace: ${loginProblem}`)
    return exitCode
  } catch (error) {
    const loginProblem = await closeLogins()
    // Commander also throws for --help and --version, after printing their text.
    if (error instanceof CommanderError && error.exitCode === 0) return EXIT.done
    if (error instanceof Interrupted || error instanceof OutputClosed) return error.exitCode
    const message = describeError(error).replace(/^error: /, '')
    // The cluster only reports an expired token; add the reason why its refresh failed.
    const why = loginProblem === undefined || loginProblem === message ? '' : `; ${loginProblem}`
    // Redact tokens: the message may quote a mistyped option or a misplaced argument.
    terminal.note(withoutTokens(`millrace: ${message}${why}`))
    return error instanceof CommanderError ? EXIT.usage : exitCodeOf(error)
  }
}

/** Drops `--` for commands that take options only, as in `pnpm start -- --port 8070`. For the others it ends the options. */
function withoutSeparator(program: Command, words: readonly string[]): readonly string[] {
  const others = words.filter(word => word !== '--')
  let command = program
  for (const word of others) {
    const below = command.commands.find(one => one.name() === word)
    if (below === undefined) break
    command = below
  }
  return command.registeredArguments.length === 0 ? others : words
}

/** Makes Commander throw its errors to `runProgram` instead of printing them and exiting. */
function configureCommand(command: Command, terminal: Terminal): void {
  command.exitOverride()
  command.helpOption('-h, --help', 'show help')
  command.showSuggestionAfterError(true)
  command.configureHelp({ showGlobalOptions: false, helpWidth: Math.min(terminal.columns, 120) })
  command.configureOutput({
    writeOut: text => terminal.print(text.replace(/\n$/, '')),
    writeErr: () => undefined,
    outputError: () => undefined,
  })
  if (command.commands.length > 0 && command.parent !== null)
    command.allowExcessArguments().action(() => {
      const names = command.commands.map(sub => sub.name()).join(', ')
      const [unknown] = command.args
      const what =
        unknown === undefined
          ? `missing subcommand; choose one of ${names}`
          : `there is no command ${unknown}, only ${names}`
      throw new CliError(`millrace ${command.name()}: ${what}`, EXIT.usage)
    })
}

function exitCodeLines(): string[] {
  return Object.entries(EXIT_MEANINGS).map(([code, meaning]) => `  ${code.padEnd(4)} ${meaning}`)
}
