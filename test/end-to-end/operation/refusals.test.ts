import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  appendOne,
  CLUSTER_ID,
  ClusterUser,
  type CommandResult,
  configureCluster,
  createTopic,
  type ExtraSettings,
  isRoot,
  type LocalCluster,
  type NodeLayout,
  ONE_LINE,
  type RunningCommand,
  readAll,
  runMillrace,
  startCluster,
  startMillrace,
  type TemporaryFolder,
  temporaryFolder,
  waitFor,
} from '../base/testkit.ts'

/** Somebody who may do everything. */
function userOf(cluster: LocalCluster): ClusterUser {
  return new ClusterUser(cluster.urls, cluster.target.clientOptions)
}

interface Node {
  readonly layout: NodeLayout
  readonly user: ClusterUser
}

async function configure(dir: string, dataDir: string, change: ExtraSettings = {}): Promise<Node> {
  const settings = { dataDir, 'storage.diskReserveBytes': 0, ...change }
  const cluster = await configureCluster({ nodes: 1, dir, settings })
  return { layout: cluster.layouts[0]!, user: userOf(cluster) }
}

function serve({ layout }: Node): Promise<CommandResult> {
  return runMillrace(['serve', '--config', layout.configFile])
}

/** Starts the node and waits until it serves. */
async function start({ layout, user }: Node): Promise<RunningCommand> {
  const running = startMillrace(['serve', '--config', layout.configFile])
  await waitFor(() => user.fetch('/readyz').then(response => response.ok), { what: 'the node', timeoutMs: 30_000 })
  return running
}

/** Runs the node and checks that it has the records stored before and accepts another one. */
async function expectUndamaged(node: Node, records: readonly string[]): Promise<void> {
  await using running = await start(node)
  expect((await readAll(node.user, 'kept')).map(record => record.value)).toEqual(records)
  await appendOne(node.user, 'kept', 'one more')
  running.process.kill('SIGTERM')
  expect(await running.ended).toMatchObject({ exitCode: 0 })
}

async function storeOne(node: Node): Promise<void> {
  expect(await runMillrace(['init', '--config', node.layout.configFile])).toMatchObject({ exitCode: 0 })
  await using running = await start(node)
  await createTopic(node.user, 'kept', 1)
  await appendOne(node.user, 'kept', 'before')
  running.process.kill('SIGTERM')
  expect(await running.ended).toMatchObject({ exitCode: 0 })
}

describe('a start that fails: one clear line on stderr, a non-zero exit code, and no damage', () => {
  let folder: TemporaryFolder
  let mounted: string | undefined
  beforeEach(() => {
    folder = temporaryFolder('refusal')
    mounted = undefined
  })
  afterEach(() => {
    if (mounted !== undefined) spawnSync('umount', [mounted])
    folder[Symbol.dispose]()
  })

  /** Mounts a small file system. @returns whether that is possible here */
  function mount(path: string, options: string): boolean {
    mkdirSync(path, { recursive: true })
    const done = spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', path]).status === 0
    if (done) mounted = path
    return done
  }

  it('ports in use', async () => {
    const node = await configure(folder.path, join(folder.path, 'data'))
    await storeOne(node)
    for (const [name, port] of Object.entries(node.layout.ports)) {
      const blocker = createServer()
      await new Promise<void>(resolve => blocker.listen(port, '127.0.0.1', resolve))
      const result = await serve(node)
      await new Promise(resolve => blocker.close(resolve))
      expect(result, name).toMatchObject({ exitCode: 4, stderr: expect.stringMatching(ONE_LINE) })
      expect(result.stderr).toContain(String(port))
    }
    await expectUndamaged(node, ['before'])
  })

  it('a read-only data folder', async ({ skip }) => {
    const dataDir = join(folder.path, 'data')
    const node = await configure(folder.path, dataDir)
    if (isRoot && !mount(dataDir, 'size=512m'))
      skip('root cannot mount here, and file modes do not stop root from writing')
    await storeOne(node)
    const lock = (mode: 'ro' | 'rw'): void => {
      if (mounted === undefined) chmodSync(dataDir, mode === 'ro' ? 0o555 : 0o755)
      else spawnSync('mount', ['-o', `remount,${mode}`, mounted])
    }
    lock('ro')
    const result = await serve(node)
    lock('rw')
    expect(result).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(ONE_LINE) })
    expect(result.stderr).toContain(dataDir)
    await expectUndamaged(node, ['before'])
  })

  it('a full data folder', async ({ skip }) => {
    if (!isRoot) skip('only root can mount a small file system')
    const dataDir = join(folder.path, 'data')
    if (!mount(dataDir, 'size=64m')) skip('this machine does not let root mount')
    const node = await configure(folder.path, dataDir, {
      'storage.diskReserveBytes': '8MiB',
      'storage.segmentBytesMax': '4MiB',
    })
    await storeOne(node)
    const ballast = join(dataDir, 'ballast')
    mkdirSync(ballast)
    spawnSync('dd', ['if=/dev/zero', `of=${join(ballast, 'file')}`, 'bs=64k'], { stdio: 'ignore' })
    const result = await runOnFullDisk(node)
    expect(result).toMatchObject({ stderr: expect.stringMatching(/^(millrace: [^\n]+\n)?$/) })
    rmSync(ballast, { recursive: true })
    await expectUndamaged(node, ['before'])
  })

  /**
   * The start may fail. If it succeeds, the node must serve its records, refuse appends with DISK_FULL, and stop
   * cleanly.
   */
  async function runOnFullDisk(node: Node): Promise<CommandResult> {
    await using running = startMillrace(['serve', '--config', node.layout.configFile])
    const alive = waitFor(() => node.user.fetch('/livez').then(response => response.ok), {
      what: 'the node to respond',
      timeoutMs: 30_000,
    })
    const failed = await Promise.race([running.ended, alive.then(() => undefined)])
    if (failed !== undefined) {
      alive.catch(() => undefined)
      expect(failed).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(ONE_LINE) })
      return failed
    }
    const refused = async (): Promise<boolean> => {
      const refusal = await appendOne(node.user, 'kept', 'x'.repeat(100_000)).catch(String)
      return String(refusal).includes('DISK_FULL')
    }
    await waitFor(refused, { what: 'appends to be refused with DISK_FULL', timeoutMs: 20_000 })
    expect((await readAll(node.user, 'kept')).map(record => record.value)).toEqual(['before'])
    running.process.kill('SIGTERM')
    return await running.ended
  }

  it('an invalid setting', async () => {
    const node = await configure(folder.path, join(folder.path, 'data'))
    await storeOne(node)
    for (const [setting, words] of [
      ['log.level=loud', 'must be one of'],
      ['storage.segmentBytesMax=many', 'segmentBytesMax'],
      ['storage.segmentBytes=1MiB', 'did you mean storage.segmentBytesMax'],
      ['listen.client=7070', 'host:port'],
    ] as const) {
      const result = await runMillrace(['serve', '--config', node.layout.configFile, '--set', setting])
      expect(result, setting).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) })
      expect(result.stderr).toContain(words)
    }
    writeFileSync(join(folder.path, 'broken.yaml'), 'listen: [')
    const broken = await runMillrace(['serve', '--config', join(folder.path, 'broken.yaml')])
    expect(broken).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) })
    await expectUndamaged(node, ['before'])
  })

  it('a second process on the same data folder', async () => {
    const dataDir = join(folder.path, 'data')
    const node = await configure(folder.path, dataDir)
    await storeOne(node)
    await using running = await start(node)
    mkdirSync(join(folder.path, 'second'))
    const second = await serve(await configure(join(folder.path, 'second'), dataDir))
    expect(second).toMatchObject({ exitCode: 4, stderr: expect.stringMatching(ONE_LINE) })
    expect(second.stderr).toContain(dataDir)
    expect((await readAll(node.user, 'kept')).map(record => record.value)).toEqual(['before'])
    running.process.kill('SIGTERM')
    await running.ended
    await expectUndamaged(node, ['before'])
  })
})

describe('creating a cluster', () => {
  it('`serve` on an empty folder of an existing cluster never creates a new one; only `init` and `dev` do', async () => {
    await using cluster = await startCluster()
    await createTopic(cluster, 'kept')
    await appendOne(cluster, 'kept', 'before')
    const emptied = cluster.nodes[2]!
    await emptied.crash()
    rmSync(emptied.layout.dataDir, { recursive: true })
    for (const folder of ['that is not there', 'that is empty']) {
      if (folder === 'that is empty') mkdirSync(emptied.layout.dataDir)
      const result = await runMillrace(['serve', '--config', emptied.layout.configFile])
      expect(result, folder).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) })
      expect(result.stderr).toContain('init')
    }
    // The other nodes still work, and `init` refuses to change an existing folder.
    const again = await runMillrace(['init', '--config', cluster.nodes[0]!.layout.configFile])
    expect(again).toMatchObject({ exitCode: expect.toBeOneOf([2, 4]), stderr: expect.stringMatching(ONE_LINE) })
    await appendOne(cluster, 'kept', 'after')
    const values = (await readAll(cluster.via(2), 'kept')).map(({ value }) => value)
    expect(values.toSorted()).toEqual(['after', 'before'])
  })

  it('`init` with a cluster id and a configuration that lists only this node is refused and creates no folder', async () => {
    using folder = temporaryFolder('alone')
    const cluster = await configureCluster({ nodes: 1, dir: folder.path })
    const { configFile, dataDir } = cluster.layouts[0]!
    const named = await runMillrace(['init', '--config', configFile, '--cluster-id', 'prod'])
    expect(named).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) as string })
    expect(named.stderr).toContain('cluster.nodes lists this node only')
    expect(existsSync(dataDir)).toBe(false)
  })

  it('`init` on each node, with the id that the first one prints, creates one cluster', async () => {
    using folder = temporaryFolder('init')
    const cluster = await configureCluster({ dir: folder.path })
    const user = userOf(cluster)
    const [first, ...others] = cluster.layouts.map(layout => layout.configFile)
    const { stdout } = await runMillrace(['init', '--config', first!, '--json'])
    const { clusterId } = JSON.parse(stdout) as { clusterId: string }
    for (const configFile of others)
      expect(await runMillrace(['init', '--config', configFile, '--cluster-id', clusterId])).toMatchObject({
        exitCode: 0,
      })
    try {
      await cluster.start()
      await createTopic(user, 'kept')
      await appendOne(user.via(2), 'kept', 'hello')
      expect((await readAll(user.via(3), 'kept')).map(({ value }) => value)).toEqual(['hello'])
    } finally {
      await cluster.crash()
    }
  })

  it('a new cluster waits for all its nodes, even if some are killed meanwhile, and later refuses one that lost its folder', async () => {
    using folder = temporaryFolder('create')
    const cluster = await configureCluster({ dir: folder.path })
    const user = userOf(cluster)
    const prepare = (node: number): Promise<CommandResult> =>
      runMillrace(['init', '--config', cluster.layouts[node]!.configFile, '--cluster-id', CLUSTER_ID])
    for (const node of [0, 1, 2]) expect(await prepare(node)).toMatchObject({ exitCode: 0 })
    const waits = (node: number, words: string): Promise<unknown> =>
      waitFor(
        async () => (await (await user.via(node + 1).fetch('/readyz')).text()).includes(`waiting for ${words} of`),
        { what: `node ${node + 1} to wait for ${words}`, timeoutMs: 30_000 },
      )
    try {
      await Promise.all([0, 1].map(node => cluster.nodes[node]!.start()))
      await Promise.all([0, 1].map(node => waits(node, 'node 3')))
      await cluster.nodes[0]!.crash()
      await waits(1, 'nodes 1, 3')
      // A node that waits for others can still be stopped.
      expect(await cluster.nodes[1]!.stop()).toMatchObject({ code: 0 })
      await cluster.start()
      await createTopic(user, 'kept')
      await appendOne(user.via(2), 'kept', 'before')

      await cluster.nodes[2]!.crash()
      rmSync(cluster.layouts[2]!.dataDir, { recursive: true })
      expect(await prepare(2)).toMatchObject({ exitCode: 0 })
      const back = await runMillrace(['serve', '--config', cluster.layouts[2]!.configFile])
      expect(back).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) })
      expect(back.stderr).toMatch(/cluster test exists: node [12] has its catalogue/)
      await appendOne(user, 'kept', 'after')
      const values = (await readAll(user.via(2), 'kept')).map(({ value }) => value)
      expect(values.toSorted()).toEqual(['after', 'before'])
    } finally {
      await cluster.crash()
    }
  })
})
