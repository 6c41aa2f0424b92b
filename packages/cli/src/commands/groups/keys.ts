/** `millrace groups pause`, `resume` and `keys`: stop and continue a group, or one of its keys. */
import { GroupService } from '@millrace/proto'
import type { Command } from 'commander'
import { ask, change } from '../../cluster/node-api.ts'
import { clusterOf, type JsonFlags } from '../../options/common-options.ts'
import { addKeyOptions, type KeyFlags, keyOf } from '../../options/key-options.ts'
import { blockedKeyJson, printBlockedKeys } from '../../reports/blocked-keys-report.ts'
import { CliError } from '../../terminal/cli-error.ts'
import { EXIT } from '../../terminal/exit-code.ts'
import { parseCount } from '../../terminal/quantities.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { inGroup, withClient } from './group-command.ts'

const { pauseKey, resumeKey, listBlockedKeys } = GroupService.method
const PAGE_SIZE = 1_000

interface PauseFlags extends JsonFlags, KeyFlags {
  readonly id?: string
}

interface KeysFlags extends JsonFlags {
  readonly paused?: boolean
  readonly count?: number
}

export function pauseCommand(terminal: Terminal): Command {
  const command = inGroup('pause', 'stop handing out the records of a group or key; running handlers finish')
  return addKeyOptions(command).action((topic: string, group: string, flags: PauseFlags) =>
    setPaused(terminal, { topic, group }, flags, true),
  )
}

export function resumeCommand(terminal: Terminal): Command {
  return addKeyOptions(inGroup('resume', 'hand out the records of a group or key again'))
    .option('--id <ID>', 'only the paused key with this id, from groups keys')
    .action((topic: string, group: string, flags: PauseFlags) => setPaused(terminal, { topic, group }, flags, false))
}

async function setPaused(
  terminal: Terminal,
  { topic, group }: { readonly topic: string; readonly group: string },
  flags: PauseFlags,
  paused: boolean,
): Promise<void> {
  const [key, id] = [keyOf(flags), flags.id]
  const verb = paused ? 'paused' : 'resumed'
  if (key.key !== undefined && id !== undefined) throw new CliError('--id names a key: leave out --key', EXIT.usage)
  if (key.key === undefined && id === undefined) {
    const altered = await withClient(flags, client => client.groups.alter(topic, group, { paused }))
    if (flags.json === true) terminal.print(JSON.stringify(altered))
    else terminal.note(`group ${group} of ${topic} is ${verb}`)
    return
  }
  const { changed } = paused
    ? await change(clusterOf(flags), pauseKey, { topic, group, ...key })
    : await change(clusterOf(flags), resumeKey, { topic, group, id: id ?? '', ...key })
  const unchanged = paused ? 'was paused already' : 'was not paused'
  if (flags.json === true) terminal.print(JSON.stringify({ changed }))
  else terminal.note(`the key ${changed ? `is ${verb}` : unchanged} in group ${group} of ${topic}`)
}

export function keysCommand(terminal: Terminal): Command {
  return inGroup('keys', 'list the keys whose records have waited longest, and why')
    .option('--paused', 'list the paused keys instead')
    .option('-n, --count <N>', 'at most this many (default: 20, or all paused keys)', text =>
      parseCount(text, '--count', 1),
    )
    .action(async (topic: string, group: string, { paused = false, count, ...flags }: KeysFlags) => {
      const countMax = count ?? (paused ? Number.POSITIVE_INFINITY : 20)
      const list = (after: string, left: number) =>
        ask(clusterOf(flags), listBlockedKeys, {
          topic,
          group,
          onlyPaused: paused,
          after,
          size: Math.min(left, PAGE_SIZE),
        })
      let { keys, more } = await list('', countMax)
      // A caller that may not see the keys gets no ids, and so only the first page.
      while (paused && more && keys.length < countMax && keys.at(-1)!.id !== '') {
        const page = await list(keys.at(-1)!.id, countMax - keys.length)
        keys = [...keys, ...page.keys]
        more = page.more
      }
      if (flags.json === true) terminal.print(JSON.stringify({ keys: keys.map(blockedKeyJson), more }))
      else printBlockedKeys(terminal, keys, more)
    })
}
