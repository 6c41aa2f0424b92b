// @module-tag secure
/** `millrace consume` and `millrace groups` against a cluster. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  type CommandResult,
  isAlive,
  ONE_LINE,
  runMillrace,
  startCluster,
  startMillrace,
  type TestCluster,
  temporaryFolder,
} from '../base/testkit.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster()
  const made = await millrace(['topics', 'create', 'jobs', '--partitions', '1'])
  expect(made, made.stderr).toMatchObject({ exitCode: 0 })
  await millrace(['append', 'jobs'], 'one\ntwo\nthree\n')
})
afterAll(() => cluster?.[Symbol.asyncDispose]())

function millrace(args: readonly string[], input = ''): Promise<CommandResult> {
  return runMillrace(args, { env: cluster.env, input })
}

/** A command for the records; `--` ends the options. */
function consume(group: string, flags: readonly string[], ...command: readonly string[]): Promise<CommandResult> {
  return runMillrace(['consume', 'jobs', '--group', group, ...flags, '--', ...command], { env: cluster.env })
}

describe('consume', () => {
  it('prints each record once, over several runs', async () => {
    const first = await millrace(['consume', 'jobs', '--group', 'print', '-n', '2'])
    expect(first, first.stderr).toMatchObject({ exitCode: 0, stdout: 'one\ntwo\n' })
    const second = await millrace(['consume', 'jobs', '--group', 'print', '-n', '1', '--json'])
    expect(JSON.parse(second.stdout)).toMatchObject({ offset: 2, value: 'three' })
  })

  it('gives each record to a command, whose failure is told and tried again', async () => {
    const script =
      'read line; [ "$line" = two ] && [ "$MILLRACE_ATTEMPT" = 1 ] && echo no >&2 && exit 3; echo "$line $MILLRACE_OFFSET"'
    const done = await consume('run', ['-n', '3'], 'sh', '-c', script)
    expect(done, done.stderr).toMatchObject({ exitCode: 0, stdout: 'one 0\nthree 2\ntwo 1\n' })
    expect(done.stderr).toContain('millrace: jobs/0 offset 1: sh ended with exit code 3: no')
  })

  it('ends after records that are parked, too', async () => {
    await millrace(['groups', 'create', 'jobs', 'failing', '--attempts', '1'])
    expect(await consume('failing', ['-n', '3'], 'false')).toMatchObject({ exitCode: 0, stdout: '' })
    const { stdout } = await millrace(['groups', 'describe', 'jobs', 'failing', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({ partitions: [{ parked: 3 }] })
  })

  it('ends a command that takes too long, also one that ignores SIGTERM', async () => {
    expect(await millrace(['consume', 'jobs', '--group', 'late', '--timeout', '3s'])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('--timeout'),
    })
    await millrace(['groups', 'create', 'jobs', 'late', '--attempts', '1'])
    const script = `trap '' TERM; read line; [ "$line" != two ] || sleep 1000; echo "$line"`
    const done = await consume('late', ['-n', '3', '--timeout', '3s'], 'sh', '-c', script)
    expect(done, done.stderr).toMatchObject({ exitCode: 0, stdout: 'one\nthree\n' })
    expect(done.stderr).toContain('jobs/0 offset 1: the handler took longer than its time limit of 3000 ms')
    const { stdout } = await millrace(['groups', 'describe', 'jobs', 'late', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({ partitions: [{ parked: 1, unsettled: 1 }] })
  })

  describe('Ctrl-C, which a terminal sends to all processes of a command,', () => {
    /** Runs `script` for a record until it has said so. */
    async function begin(group: string, script: string) {
      const args = ['consume', 'jobs', '--group', group, '--', 'sh', '-c', `echo $$; ${script}`]
      const running = startMillrace(args, { env: cluster.env, ownGroup: true })
      await expect.poll(() => running.stdout).toMatch(/^\d+\n$/)
      return { running, pid: Number(running.stdout), interrupt: () => process.kill(-running.pid, 'SIGINT') }
    }

    it('lets the command that runs finish', async () => {
      using folder = temporaryFolder('ctrl-c')
      const file = join(folder.path, 'go')
      const { running, interrupt } = await begin('polite', `until [ -e '${file}' ]; do sleep 0.05; done; echo done`)
      await using _ = running
      interrupt()
      writeFileSync(file, '')
      expect(await running.ended).toMatchObject({ exitCode: 130, stdout: expect.stringMatching(/^\d+\ndone\n$/) })
      const { stdout } = await millrace(['groups', 'describe', 'jobs', 'polite', '--json'])
      expect(JSON.parse(stdout)).toMatchObject({ partitions: [{ unsettled: 2, waiting: 0 }] })
    })

    it('ends the command, too, at the second time', async () => {
      const { running, pid, interrupt } = await begin('impatient', 'exec sleep 1000')
      await using _ = running
      interrupt()
      // The same signal twice at a time is one.
      const again = setInterval(() => running.process.kill('SIGINT'), 100)
      expect(await running.ended.finally(() => clearInterval(again))).toMatchObject({ exitCode: 130 })
      await expect.poll(() => isAlive(pid)).toBe(false)
    })
  })

  it('blames no record for a command that does not exist', async () => {
    expect(await consume('missing', [], 'no-such-program')).toMatchObject({
      exitCode: 2,
      stderr: expect.stringMatching(/^millrace: cannot run no-such-program: .*ENOENT/),
    })
    const { stdout } = await millrace(['groups', 'describe', 'jobs', 'missing', '--json'])
    expect(JSON.parse(stdout)).toMatchObject({ partitions: [{ unsettled: 3, waiting: 0, parked: 0 }] })
  })
})

it('groups: create, list, describe, seek, pause, retry and delete', async () => {
  expect(await millrace(['groups', 'create', 'jobs', 'g', '--attempts', '1'])).toMatchObject({ exitCode: 0 })
  const failed = consume('g', ['-n', '3'], 'sh', '-c', 'read line; [ "$line" != one ] || { echo broken >&2; exit 1; }')
  expect(await failed).toMatchObject({ exitCode: 0 })
  expect((await millrace(['groups', 'list', 'jobs'])).stdout).toMatch(/^jobs +g +key +1 +1s–5m +3$/m)
  const described = await millrace(['groups', 'describe', 'jobs', 'g'])
  expect(described.stdout).toMatch(/partition 0 offset 0: 1 attempt, parked: sh ended with exit code 1: broken/)
  const drop = ['groups', 'drop', 'jobs', 'g', '--reason', 'sh ended with exit code #: broken', '--dry-run']
  expect((await millrace(drop)).stderr).toMatch(
    /1 +sh ended with exit code 1: broken\n1 parked record would be dropped/,
  )
  expect((await millrace(['groups', 'retry', 'jobs', 'g'])).stderr).toContain('1 parked record is handed out again')
  const seek = ['groups', 'seek', 'jobs', 'g', '--to', 'latest']
  expect((await millrace([...seek, '--dry-run'])).stdout).toMatch(/^ +0 +3 +3$/m)
  expect(await millrace(seek)).toMatchObject({ exitCode: 0 })
  expect((await millrace(['groups', 'pause', 'jobs', 'g'])).stderr).toContain('is paused')
  expect(await millrace(['groups', 'delete', 'jobs', 'g'])).toMatchObject({ exitCode: 0 })
  expect(await millrace(['groups', 'describe', 'jobs', 'g'])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(ONE_LINE),
  })
})

it('a worker gets its records through the given address where that of the node does not work', async () => {
  // A single node, since nodes forward calls to each other through the same address.
  await using alone = await startCluster({ nodes: 1 })
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const { stdout, stderr, exitCode } = await runMillrace(args, { env: alone.env, input })
    expect(exitCode, stderr).toBe(0)
    return stdout
  }
  await run(['topics', 'create', 'jobs', '--partitions', '1'])
  await run(['append', 'jobs'], 'one\ntwo\n')
  // Nobody listens there.
  await run(['cluster', 'update-node', '1', '--client-url', 'http://127.0.0.1:1'])
  expect(JSON.parse(await run(['cluster', 'status', '--json'])).nodes[0].url).toMatch(/127\.0\.0\.1:1$/)
  expect(await run(['consume', 'jobs', '--group', 'behind', '-n', '2'])).toBe('one\ntwo\n')
})
