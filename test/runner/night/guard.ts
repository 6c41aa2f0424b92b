/**
 * `node guard.ts COMMAND…` runs a command, and ends it with its descendants when standard input closes. The system closes that
 * pipe however the parent ends, so even SIGKILL leaves no suite running. The guard exits as the command did.
 */
import { spawn, spawnSync } from 'node:child_process'
import { constants } from 'node:os'

/** The command has this long to exit after SIGTERM. */
const GRACE_MS = 3_000

const [file = '', ...args] = process.argv.slice(2)
const child = spawn(file, args, { stdio: ['ignore', 'inherit', 'inherit'], detached: true })
/** The process groups that end with the command. */
const groups = new Set(child.pid === undefined ? [] : [child.pid])

/** Finds the groups that descendants have created, as the tests of shell commands do. Without `ps`, it finds none. */
function groupsBelow(root: number): number[] {
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'pgid='], { encoding: 'utf8' })
  const rows = (stdout ?? '').split('\n').map(line => line.trim().split(/\s+/).map(Number))
  const family = new Set([root])
  for (const member of family) for (const [pid, parent] of rows) if (parent === member) family.add(pid!)
  return rows.flatMap(([pid, , group]) => (pid === group && family.has(pid!) ? [pid!] : []))
}

function signalGroups(signal: NodeJS.Signals): void {
  for (const group of groups) {
    try {
      process.kill(-group, signal)
    } catch {
      // The group has ended already.
    }
  }
}

function stop(): void {
  if (child.pid !== undefined) for (const group of groupsBelow(child.pid)) groups.add(group)
  signalGroups('SIGTERM')
  setTimeout(() => signalGroups('SIGKILL'), GRACE_MS)
}

child.on('error', error => {
  process.stderr.write(`${error.message}\n`)
  process.exit(127)
})
child.on('exit', (code, signal) => {
  signalGroups('SIGKILL')
  process.exit(code ?? 128 + constants.signals[signal!])
})
process.stdin.on('close', stop).resume()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, stop)
