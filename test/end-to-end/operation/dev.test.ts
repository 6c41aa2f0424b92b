import { execSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  appendOne,
  ClusterUser,
  freePortRow,
  isAlive,
  ONE_LINE,
  type RunningCommand,
  readAll,
  runMillrace,
  startMillrace,
  type TemporaryFolder,
  temporaryFolder,
  waitFor,
} from '../base/testkit.ts'

/** Two clusters of `dev`, the second 40 ports above the first, with three rows of ports each. */
const PORTS = 63

/** Running nodes whose command line contains a folder, found in /proc. */
function processesOf(folder: string): number[] {
  const pids = readdirSync('/proc').filter(name => /^\d+$/.test(name))
  return pids.map(Number).filter(pid => {
    try {
      const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
      return args.includes('serve') && args.some(arg => arg.startsWith(folder)) && isAlive(pid)
    } catch {
      // The process has ended meanwhile.
      return false
    }
  })
}

describe('millrace dev', () => {
  let folder: TemporaryFolder
  let dir: string
  let port: number
  let started: RunningCommand[]
  beforeEach(async ({ skip }) => {
    if (!existsSync('/proc/self/cmdline')) skip('only /proc lists the running processes')
    folder = temporaryFolder('dev')
    dir = join(folder.path, '.millrace')
    port = await freePortRow(PORTS)
    started = []
  })
  afterEach(async () => {
    for (const command of started) {
      command.process.kill('SIGTERM')
      await command.ended
    }
    folder[Symbol.dispose]()
  })

  function dev(...args: string[]): RunningCommand {
    const command = startMillrace(['dev', '--dir', dir, '--port', String(port), ...args], { cwd: folder.path })
    started.push(command)
    return command
  }

  function node(number: number): ClusterUser {
    return new ClusterUser([`http://127.0.0.1:${port + number - 1}`])
  }

  async function serving(command: RunningCommand): Promise<void> {
    const ended = command.ended.then(result => {
      throw new Error(`dev ended: ${result.stderr}`)
    })
    ended.catch(() => undefined)
    const banner = waitFor(() => command.stdout.includes('Try, in another terminal'), {
      what: 'dev',
      timeoutMs: 60_000,
    })
    await Promise.race([banner, ended])
  }

  it('serves a topic on three real processes, and Ctrl-C ends all of them', async () => {
    const command = dev()
    await serving(command)
    const nodes = processesOf(dir)
    expect(nodes).toHaveLength(3)
    for (const at of [0, 1, 2]) {
      expect(command.stdout).toContain(`http://127.0.0.1:${port + at}`)
      await appendOne(node(at + 1), 'demo', `through ${at}`)
    }
    command.process.kill('SIGINT')
    expect(await command.ended).toMatchObject({ exitCode: 0, stderr: '' })
    expect(nodes.filter(isAlive)).toEqual([])
  })

  it('asks for tokens with --auth, also in later runs, and prints the variables for them', async () => {
    dir = join(folder.path, "Ann's cluster")
    const first = dev('--auth', '--nodes', '1')
    await serving(first)
    first.process.kill('SIGTERM')
    await first.ended
    await serving(dev())
    const script = `${first.stdout.match(/export .*/g)!.join(';')}; printenv MILLRACE_URL NODE_EXTRA_CA_CERTS MILLRACE_TOKEN`
    const [MILLRACE_URL = '', NODE_EXTRA_CA_CERTS = '', MILLRACE_TOKEN = ''] = String(execSync(script)).split('\n')
    const env = { MILLRACE_URL, NODE_EXTRA_CA_CERTS }
    const args = /tokens create .*/.exec(first.stdout)![0].replaceAll("'", '').split(' ')
    expect((await runMillrace(['topics', 'list'], { env })).stderr).toContain('token')
    expect(await runMillrace(args, { cwd: folder.path, env: { ...env, MILLRACE_TOKEN } })).toMatchObject({
      exitCode: 0,
    })
  })

  it('keeps its data between runs, and --fresh removes only its own data', async () => {
    const first = dev()
    await serving(first)
    await appendOne(node(1), 'demo', 'kept')
    first.process.kill('SIGTERM')
    await first.ended
    expect(await dev('--auth').ended).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('without --auth') })
    const second = dev()
    await serving(second)
    expect((await readAll(node(2), 'demo')).map(({ value }) => value)).toEqual(['kept'])
    second.process.kill('SIGTERM')
    await second.ended
    const third = dev('--fresh')
    await serving(third)
    expect(await readAll(node(3), 'demo')).toEqual([])

    const foreign = join(folder.path, 'photos')
    mkdirSync(foreign)
    writeFileSync(join(foreign, 'cat.jpg'), 'cat')
    const refused = await startMillrace(['dev', '--fresh', '--dir', foreign, '--port', String(port + 40)]).ended
    expect(refused).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringMatching(ONE_LINE) })
    expect(existsSync(join(foreign, 'cat.jpg'))).toBe(true)
  })

  it('`kill -9` of `millrace dev` itself leaves no node running', async () => {
    const command = dev()
    await serving(command)
    const nodes = processesOf(dir)
    expect(nodes).toHaveLength(3)
    command.process.kill('SIGKILL')
    await command.ended
    await waitFor(() => nodes.every(pid => !isAlive(pid)), { what: 'the nodes to end', timeoutMs: 10_000 })
    // Another `millrace dev` can use the folder again.
    const again = dev()
    await serving(again)
  })

  it('restarts a node that has ended, and reports it', async () => {
    const command = dev()
    await serving(command)
    const [victim] = processesOf(dir)
    process.kill(victim!, 'SIGKILL')
    await waitFor(() => /node \d ended with SIGKILL.*starting it again/.test(command.stderr), {
      what: 'the report',
      timeoutMs: 10_000,
    })
    await waitFor(() => /node \d serves again/.test(command.stderr), { what: 'the restart', timeoutMs: 30_000 })
    expect(processesOf(dir)).toHaveLength(3)
  })

  it('names the port that is in use and suggests --port', async () => {
    const blocker = createServer()
    await new Promise<void>(resolve => blocker.listen(port + 11, '127.0.0.1', resolve))
    const result = await dev().ended
    await new Promise(resolve => blocker.close(resolve))
    expect(result).toMatchObject({ exitCode: 4, stdout: '', stderr: expect.stringMatching(ONE_LINE) })
    expect(result.stderr).toContain(`port ${port + 11} is in use; try --port`)
  })

  it('refuses a folder that another `millrace dev` uses', async () => {
    await serving(dev())
    const second = await startMillrace(['dev', '--dir', dir, '--port', String(port + 40)]).ended
    expect(second).toMatchObject({ exitCode: 4, stdout: '', stderr: expect.stringMatching(ONE_LINE) })
    expect(second.stderr).toContain('another millrace dev uses')
  })

  it('leaves no node running when it is stopped during its start', async () => {
    const command = dev()
    await waitFor(() => existsSync(join(dir, 'node-1', 'node.log')), { what: 'the first node', timeoutMs: 30_000 })
    command.process.kill('SIGINT')
    expect((await command.ended).exitCode).toBe(0)
    expect(processesOf(dir)).toEqual([])
    await serving(dev())
  })
})
