/**
 * Follows docs/operate/cluster.md on three machines with systemd. The file `TEST_SSH_CONFIG` gives root access to them as
 * `machine-1` to `machine-3`, each with its IP address as `HostName`. They need sudo, and Node and the package to test in
 * /usr/local.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CommandRunner, select } from '../../docs/shell-commands.ts'
import { textOf } from '../deploy-files.ts'
import { CHECKOUT, newHome, requireVariable, TIMEOUT_MS } from './environment.ts'
import { SYSTEMD_STEPS } from './steps.ts'

const PAGE = readFileSync(join(CHECKOUT, 'docs/operate/cluster.md'), 'utf8')
const SETTINGS = /^```yaml\n(.*?)^```$/ms.exec(PAGE)![1]!
const UNITS = [
  { name: "the page's unit", unit: /^```ini\n(.*?)^```$/ms.exec(PAGE)![1]! },
  { name: 'the hardened unit', unit: textOf('millrace.service').replace('millrace.yaml', 'node.yaml') },
]
const UNIT_FILE = '/etc/systemd/system/millrace.service'
const CREATED_PATHS = `${UNIT_FILE} /etc/millrace /var/lib/millrace /var/cache/millrace`

const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`

function addressOf(config: string, node: number): string {
  const settings = execFileSync('ssh', ['-F', config, '-G', `machine-${node}`], { encoding: 'utf8', stdio: 'pipe' })
  return /^hostname (.*)/m.exec(settings)![1]!
}

/** The page has one `init` for the first machine and one for the others, and restarts only node 2. */
function runsOn(node: number, command: string): boolean {
  if (command.includes('millrace init')) return command.includes('--cluster-id') === (node !== 1)
  return !command.includes('may-stop') || node === 2
}

function connect(config: string, node: number): CommandRunner {
  const commands = SYSTEMD_STEPS.flatMap(select).filter(({ text }) => runsOn(node, text))
  return new CommandRunner(newHome(), commands, script => {
    const shown = `export MILLRACE_URL=http://10.0.0.${node}:7070\n${script}`
    const actual = shown.replace(/10\.0\.0\.(\d)/g, (_, digit) => addressOf(config, Number(digit)))
    return `ssh -F ${quote(config)} -o BatchMode=yes machine-${node} ${quote(`bash -ec ${quote(actual)}`)}`
  })
}

/** Steps 1 and 2. Everything that the page creates is removed when the test ends. */
async function install({ terminal }: CommandRunner, node: number, unit: string): Promise<void> {
  const existing = await terminal.run(`
    sed -n /^millrace:/p /etc/passwd
    for path in ${CREATED_PATHS}; do if [ -e $path ]; then echo $path; fi; done`)
  expect(existing, `the test would delete these from machine-${node}`).toBe('')
  const settings = SETTINGS.replace('node: 1', `node: ${node}`).replaceAll(': 10.0.0.1:', `: 10.0.0.${node}:`)
  await terminal.run(`
    mkdir /etc/millrace
    printf %s ${quote(settings)} > /etc/millrace/node.yaml
    printf %s ${quote(unit)} > ${UNIT_FILE}`)
  onTestFinished(async () => {
    await terminal.run(`
      systemctl disable --now millrace
      rm -rf ${CREATED_PATHS}
      systemctl daemon-reload
      if id millrace; then userdel millrace; fi`)
  })
}

async function property({ terminal }: CommandRunner, name: string): Promise<string> {
  return (await terminal.run(`systemctl show millrace --value --property ${name}`)).trim()
}

test.for(UNITS)('systemd runs and restarts nodes with $name', { timeout: TIMEOUT_MS }, async ({ unit }, context) => {
  const config = resolve(requireVariable(context, 'TEST_SSH_CONFIG'))
  const machines = [connect(config, 1), connect(config, 2), connect(config, 3)] as const
  const [first, second, third] = machines
  for (const [at, machine] of machines.entries()) await install(machine, at + 1, unit)
  const [idOption] = /--cluster-id \S+/.exec(await first.runThrough('millrace init'))!
  for (const machine of machines) {
    machine.replace({ '--cluster-id ID': idOption })
    await machine.runThrough('systemctl enable')
  }
  for (const machine of machines) expect(await machine.runThrough('cluster status')).toContain('Healthy')
  await first.terminal.run("millrace topics create orders; echo 'an order' | millrace append orders")

  // Node 2 restarts only after node 3 is back.
  const pid = await property(second, 'MainPID')
  expect(await second.terminal.run(`stat --format %U /proc/${pid}`)).toBe('millrace\n')
  await third.terminal.run('systemctl stop millrace')
  const restart = await second.start('may-stop')
  await restart.printed(/would lose its majority \(node 3/)
  expect(await property(second, 'MainPID')).toBe(pid)
  await third.terminal.run('systemctl start millrace')
  await restart.ended()
  expect(await property(second, 'MainPID')).not.toBe(pid)

  for (const { terminal } of machines) await terminal.run('systemctl kill --kill-whom main --signal KILL millrace')
  expect(await first.terminal.run('millrace cluster status --wait')).toContain('Healthy')
  expect(await second.terminal.run('millrace tail orders')).toBe('an order\n')
  for (const machine of machines) await machine.runRemaining()

  // A lost data folder needs an operator, so systemd does not try again.
  await third.terminal.run('systemctl stop millrace; rm -r /var/lib/millrace/*; systemctl start millrace')
  await expect.poll(() => property(third, 'ActiveState')).toBe('failed')
  expect(await property(third, 'ExecMainStatus')).toBe('2')
})
