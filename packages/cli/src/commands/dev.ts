/** Defines the options of `millrace dev`. */
import { variableText } from '@millrace/broker/text'
import { Command, Option, type OptionValueSource } from 'commander'
import { DEFAULT_PORT } from '../dev/banner.ts'
import { runDev } from '../dev/dev.ts'
import { NODES_MAX } from '../local-cluster/node-layout.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'

interface DevFlags {
  readonly dir: string
  readonly port: number
  readonly kafkaPort?: number
  readonly nodes: number
  readonly fresh?: boolean
  readonly auth?: boolean
  readonly allowOrigin: readonly string[]
}

/** Highest base port. Peer and admin ports lie up to NODES_MAX + 20 above it. */
const PORT_MAX = 65_535 - 30

export function devCommand(terminal: Terminal): Command {
  const fromCommandLine: OptionValueSource = 'cli'
  return new Command('dev')
    .description('start a cluster of node processes on this machine; Ctrl-C stops it')
    .option('--dir <FOLDER>', 'data folder, kept between runs', '.millrace')
    .option(
      '--port <PORT>',
      'first client port; peer ports are ten higher, admin ports twenty, and those for Kafka clients thirty',
      text => parseCount(text, '--port', 1, PORT_MAX),
      DEFAULT_PORT,
    )
    .option('--kafka-port <PORT>', 'first port for Kafka clients, such as 9092', text =>
      parseCount(text, '--kafka-port', 1, 65_535 - NODES_MAX),
    )
    .option('--nodes <N>', 'number of nodes', text => parseCount(text, '--nodes', 1, NODES_MAX), 3)
    .option('--fresh', 'empty the folder first')
    .option('--auth', 'use TLS and tokens in a new cluster')
    .addOption(
      new Option(
        '--allow-origin <URL>',
        'allow browser requests (CORS) from this origin, such as http://localhost:5173; repeatable',
      )
        .env('MILLRACE_HTTP_ALLOWED_ORIGINS')
        .default([], 'none')
        .argParser(addOrigins),
    )
    .action(async (flags: DevFlags, command: Command) => {
      const nodesAsked = command.getOptionValueSource('nodes') === fromCommandLine
      const { kafkaPort } = flags
      await runDev(terminal, {
        ...flags,
        kafkaPort,
        nodesAsked,
        fresh: flags.fresh === true,
        auth: flags.auth === true,
        allowedOrigins: flags.allowOrigin,
      })
    })
}

/** Adds the origins of a comma-separated list of URLs. Full URLs are accepted, as copied from a browser. */
function addOrigins(text: string, before: readonly string[]): readonly string[] {
  const added = variableText(text)
    .split(',')
    .flatMap(part => (part.trim() === '' ? [] : [originOf(part.trim())]))
  return [...new Set([...before, ...added])]
}

function originOf(text: string): string {
  const url = URL.parse(text)
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url.origin
  throw new CliError(`--allow-origin: "${text}" is not an address such as http://localhost:5173`, EXIT.usage)
}
