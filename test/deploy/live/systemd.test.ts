/**
 * Follows steps 2 to 4 of docs/operate/production.md on three machines with systemd. The file `TEST_SSH_CONFIG` gives root
 * access to them as `machine-1` to `machine-3`, each with its IP address as `HostName`. They need Node and the package to
 * test in /usr/local.
 */
import { execFileSync } from 'node:child_process'
import { resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { commandsOf, filesOf } from '../../docs/production-page.ts'
import { CommandRunner, select } from '../../docs/shell-commands.ts'
import { Terminal } from '../../interop/keycloak/terminal.ts'
import { textOf } from '../deploy-files.ts'
import { newHome, requireVariable, TIMEOUT_MS } from './environment.ts'
import { SYSTEMD_STEPS } from './steps.ts'

const FOUNDING_STEPS = ['2. Make certificates', '3. Write the settings', '4. Found the cluster']
const UNIT_FILE = '/etc/systemd/system/millrace.service'
const CREATED_PATHS = `${UNIT_FILE} /etc/millrace /var/lib/millrace /var/cache/millrace`

const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`

function addressOf(config: string, node: number): string {
  const settings = execFileSync('ssh', ['-F', config, '-G', `machine-${node}`], { encoding: 'utf8', stdio: 'pipe' })
  return /^hostname (.*)/m.exec(settings)![1]!
}

/** Runs the page's steps on this machine, with the addresses of the test. */
async function foundCluster(config: string): Promise<void> {
  const addresses = [1, 2, 3].map(node => addressOf(config, node))
  const operator = new Terminal(newHome(), text =>
    text
      .replaceAll('root@10.0.0.', 'machine-')
      .replaceAll('10.0.0.$n', `$(echo ${addresses.join(' ')} | cut -d ' ' -f $n)`)
      .replace(/10\.0\.0\.(\d)/g, (_, node) => addresses[Number(node) - 1]!)
      .replace(/\b(?:ssh|scp) /g, program => `${program}-F ${quote(config)} -o BatchMode=yes `),
  )
  operator.save([['millrace.service', textOf('millrace.service')]])
  for (const title of FOUNDING_STEPS) {
    operator.save(filesOf(title))
    for (const block of commandsOf(title)) await operator.run(block)
  }
}

/** Commands on a machine use its node's certificate. */
function connect(config: string, node: number): CommandRunner {
  return new CommandRunner(newHome(), SYSTEMD_STEPS.flatMap(select), script => {
    const actual = `
      export MILLRACE_URL=https://${addressOf(config, node)}:7070 MILLRACE_CA=/etc/millrace/ca.crt
      export MILLRACE_CERT=/etc/millrace/node.crt MILLRACE_CERT_KEY=/etc/millrace/node.key
      ${script}`
    return `ssh -F ${quote(config)} -o BatchMode=yes machine-${node} ${quote(`bash -ec ${quote(actual)}`)}`
  })
}

/** Checks that the machine has nothing that the page creates, and removes all of it when the test ends. */
async function reserve({ terminal }: CommandRunner, node: number): Promise<void> {
  const existing = await terminal.run(`
    sed -n /^millrace:/p /etc/passwd
    for path in ${CREATED_PATHS}; do if [ -e $path ]; then echo $path; fi; done`)
  expect(existing, `the test would delete these from machine-${node}`).toBe('')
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

test('systemd runs and restarts nodes', { timeout: TIMEOUT_MS }, async context => {
  const config = resolve(requireVariable(context, 'TEST_SSH_CONFIG'))
  const machines = [connect(config, 1), connect(config, 2), connect(config, 3)] as const
  const [first, second, third] = machines
  for (const [at, machine] of machines.entries()) await reserve(machine, at + 1)
  await foundCluster(config)
  for (const { terminal } of machines) expect(await terminal.run('millrace cluster status --wait')).toContain('Healthy')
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
  await second.runRemaining()

  // A lost data folder needs an operator, so systemd does not try again.
  await third.terminal.run('systemctl stop millrace; rm -r /var/lib/millrace/*; systemctl start millrace')
  await expect.poll(() => property(third, 'ActiveState')).toBe('failed')
  expect(await property(third, 'ExecMainStatus')).toBe('2')
})
