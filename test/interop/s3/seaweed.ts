/** A SeaweedFS on loopback with one empty bucket. micromamba installs it once from conda-forge into a cache. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { AwsClient } from 'aws4fetch'
import type { NotRun } from '../../../bench/src/peers/cluster.ts'
import { onPath, ServerProcess } from '../../../bench/src/peers/server-process.ts'
import { freePorts } from '../../end-to-end/base/testkit.ts'

const VERSION = '4.18'
const BUCKET = 'archive'
const START_MS_MAX = 180_000
const ADMIN = { accessKey: 'admin', secretKey: 'admin-secret' }
/** Tests do not use the administrator's keys, because SeaweedFS would create a missing bucket for them. */
const USER = { accessKey: 'archiver', secretKey: 'archiver-secret' }
const IDENTITIES = [
  { name: 'admin', credentials: [ADMIN], actions: ['Admin', 'Read', 'Write', 'List'] },
  { name: 'archiver', credentials: [USER], actions: ['Read', 'Write', 'List'] },
]
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap(part => [`-${part}.port`, `-${part}.port.grpc`])

export interface Seaweed extends AsyncDisposable {
  /** `s3://BUCKET`. Each test appends a prefix of its own. */
  readonly address: string
  /** The `AWS_` variables for the bucket. */
  readonly env: Readonly<Record<string, string>>
  /** Sends SIGKILL. The data stays. */
  kill(): Promise<void>
  /** Starts it again on the same ports, and waits until it accepts writes. */
  start(): Promise<void>
  /** Kills it and removes its data. */
  dispose(): Promise<void>
}

/** @returns the running server, or what this machine lacks */
export async function startSeaweed(): Promise<Seaweed | NotRun> {
  const program = await install()
  if (typeof program !== 'string') return program
  const ports = await freePorts(PORT_FLAGS.length)
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const folder = mkdtempSync(join(tmpdir(), 'millrace-seaweed-'))
  const command = prepareCommand(program, folder, ports)
  let server: ServerProcess | undefined
  const kill = async (): Promise<void> => {
    await server?.kill()
    server = undefined
  }
  const start = async (): Promise<void> => {
    server ??= await ServerProcess.start('SeaweedFS', command, join(folder, 'log'))
    await waitUntilWritable(server, endpoint)
  }
  const dispose = async (): Promise<void> => {
    await kill()
    rmSync(folder, { recursive: true, force: true })
  }
  try {
    await start()
  } catch (error) {
    await dispose()
    throw error
  }
  const env = { AWS_ENDPOINT_URL: endpoint, AWS_ACCESS_KEY_ID: USER.accessKey, AWS_SECRET_ACCESS_KEY: USER.secretKey }
  return { address: `s3://${BUCKET}`, env, kill, start, dispose, [Symbol.asyncDispose]: dispose }
}

async function install(): Promise<string | NotRun> {
  const home = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'millrace-seaweedfs', VERSION)
  // An installation that was interrupted must not count as complete.
  const marker = join(home, 'installed')
  if (!existsSync(marker)) {
    if (!onPath('micromamba')) return { notRun: 'no micromamba on PATH to install SeaweedFS' }
    rmSync(home, { recursive: true, force: true })
    const channel = ['--override-channels', '-c', 'conda-forge']
    await promisify(execFile)('micromamba', ['create', '-y', '-q', '-p', home, ...channel, `seaweedfs=${VERSION}`])
    writeFileSync(marker, '')
  }
  return join(home, 'bin/weed')
}

function prepareCommand(program: string, folder: string, ports: readonly number[]): string[] {
  mkdirSync(join(folder, 'data'))
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities: IDENTITIES }))
  return [
    // SeaweedFS must not see the AWS keys or the settings of the person who runs the tests.
    ...['env', '-i', `HOME=${folder}`, program, 'server', `-dir=${join(folder, 'data')}`],
    ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false'],
    ...['-master.volumeSizeLimitMB=256', '-volume.max=32', '-volume.preStopSeconds=0'],
    ...['-s3', `-s3.config=${join(folder, 's3.json')}`, '-s3.port.iceberg=0'],
    ...PORT_FLAGS.map((flag, at) => `${flag}=${ports[at]}`),
  ]
}

/** The S3 port answers before the volumes do, so this stores an object as well as creating the bucket. */
async function waitUntilWritable(server: ServerProcess, endpoint: string): Promise<void> {
  const keys = { accessKeyId: ADMIN.accessKey, secretAccessKey: ADMIN.secretKey }
  const client = new AwsClient({ ...keys, service: 's3', region: 'us-east-1', retries: 0 })
  const succeeds = async (method: string, path: string, body: string | null = null): Promise<boolean> => {
    try {
      const signal = AbortSignal.timeout(10_000)
      const response = await client.fetch(`${endpoint}/${BUCKET}${path}`, { method, body, signal })
      await response.arrayBuffer()
      return response.ok
    } catch {
      return false
    }
  }
  for (const deadline = performance.now() + START_MS_MAX; performance.now() < deadline; await sleep(250)) {
    server.check()
    await succeeds('PUT', '')
    if ((await succeeds('PUT', '/probe', 'x'.repeat(1 << 16))) && (await succeeds('DELETE', '/probe'))) return
  }
  throw new Error(`SeaweedFS does not accept writes:\n${server.lastLines}`)
}
