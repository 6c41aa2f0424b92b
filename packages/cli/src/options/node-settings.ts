/** Settings of a node from the command line: the config file and flags that override it. */
import { type Command, Option } from 'commander'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'

export interface SettingFlags {
  readonly config?: string
  readonly set: Readonly<Record<string, string>>
}

/** Adds --config and the flags for settings. */
export function addSettingOptions(command: Command): Command {
  return command
    .option('--config <FILE>', 'settings as YAML or JSON (or the variable MILLRACE_CONFIG)')
    .addOption(
      new Option('--set <NAME=VALUE>', 'override one setting, such as listen.client=127.0.0.1:7071; repeatable')
        .default({}, 'none')
        .argParser(addSetting),
    )
}

/**
 * The `--nodes` option, for several nodes on one machine.
 * @param what the verb for the help text
 */
export function nodesOption(what: string): Option {
  const description = `${what} this many nodes, with consecutive numbers and ports, and a folder each in dataDir`
  return new Option('--nodes <N>', description).argParser(text => parseCount(text, '--nodes', 1, NODES_MAX))
}

const NODES_MAX = 10

function addSetting(text: string, before: Readonly<Record<string, string>>): Record<string, string> {
  const equals = text.indexOf('=')
  if (equals < 1) throw new CliError(`--set: "${text}" is not NAME=VALUE, such as log.level=debug`, EXIT.usage)
  return { ...before, [text.slice(0, equals)]: text.slice(equals + 1) }
}
