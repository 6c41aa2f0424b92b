/** Options that the commands for backups and archives share. */
import { Option } from 'commander'
import { parseUntil } from '../records/start-position.ts'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'

export interface CutFlags {
  readonly at?: Date
  readonly clusterId?: string
  readonly topic?: readonly string[]
  readonly keyFile?: string
}

/** The tolerated difference between the clocks of the caller and the cluster. */
const CLOCKS_MS = 60_000

export function topicOption(description: string): Option {
  return new Option('--topic <NAME>', description).argParser((name, before: readonly string[] = []) => [
    ...before,
    name,
  ])
}

export function keyFileOption(): Option {
  return new Option('--key-file <FILE>', "the archive's encryption key, such as from openssl rand -base64 32")
}

/** The options that choose a cut of an archive. */
export function cutOptions(): readonly Option[] {
  const at = 'the newest cut up to this time (2027-01-04T12:00Z) or age (90m) (default: the newest)'
  return [
    new Option('--at <TIME>', at).argParser(parseAt),
    new Option('--cluster-id <ID>', 'the cluster, if the archive has several'),
    topicOption('the topics that backup follow was given; repeatable'),
    keyFileOption(),
  ]
}

/** A future time is usually a local one, and would fetch the mistake that is to be undone. */
function parseAt(text: string): Date {
  const now = new Date()
  const time = parseUntil(text, now, '--at')
  if (time.getTime() <= now.getTime() + CLOCKS_MS) return time
  throw new CliError(`--at: ${time.toISOString()} is in the future; a time without a zone is UTC`, EXIT.usage)
}
