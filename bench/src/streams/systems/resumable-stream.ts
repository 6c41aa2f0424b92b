/**
 * Redis with the package `resumable-stream`. The package keeps the chunks of a session in an array of the producing process,
 * and stores one key in Redis, which says whether the session has ended. A reader at another process asks the producer for
 * what it has missed, and gets that and each later chunk by PUBLISH. Redis writes no PUBLISH to its file, so `appendfsync
 * always` syncs nothing for a chunk.
 *
 * The producer is this process, as the writers of the other systems are, so that no request is added which an application would
 * not make. A second process resumes the sessions and serves SSE. The tab that has asked the producer itself needs no Redis, and
 * is not measured.
 */
import { freePorts } from '@millrace/testkit'
import type { NotRun } from '../../peers/cluster.ts'
import { installedVersion } from '../../peers/peer-module.ts'
import { onPath } from '../../peers/server-process.ts'
import { REDIS_PROGRAM, redisVersion, startRedis } from '../../peers/servers/redis.ts'
import { adoptServer, missingPackage, SETUP_SCRIPT, startScript } from './peer-servers.ts'
import { openResumableContext, type ResumableContext } from './resumable-context.ts'
import type { ResumingConfig } from './resuming-process.ts'
import type { Session, System, SystemSetup } from './system.ts'

const PACKAGES = ['resumable-stream', 'redis']

export async function startResumableStream(setup: SystemSetup): Promise<System | NotRun> {
  const { modules } = setup.options
  if (!onPath(REDIS_PROGRAM)) return { notRun: `no ${REDIS_PROGRAM} on PATH; install it with ${SETUP_SCRIPT}` }
  const missing = missingPackage(modules, PACKAGES)
  if (missing !== undefined) return missing
  const [port = 0, redisPort = 0] = await freePorts(2)
  const redis = await adoptServer(await startRedis(setup.folder, redisPort, 'always'), redisPort, setup)
  const config: ResumingConfig = { modules, port, redisPort }
  const app = await startScript('app server', 'resuming-process.ts', config, setup)
  const context = await openResumableContext(modules, redisPort, setup.stack)
  const versions = PACKAGES.map(name => `${name} ${installedVersion(modules, name)}`).join(', ')
  return {
    description: `${versions}, one Redis ${redisVersion()} with appendfsync always; the writers publish, an app server serves SSE`,
    durable: 'only that the session exists: chunks are in the memory of their writer, and end with it',
    servers: async () => [
      { name: redis.name, pid: redis.pid, runsOnNode: false },
      { name: app.name, pid: app.pid, runsOnNode: true },
    ],
    createSession: name => produce(context, name, `http://127.0.0.1:${port}/${name}`),
  }
}

/** The package carries the text of the events, so the producer writes those that the readers of all systems understand. */
async function produce(context: ResumableContext, name: string, readUrl: string): Promise<Session> {
  let events!: ReadableStreamDefaultController<string>
  const source = new ReadableStream<string>({
    start(controller) {
      events = controller
    },
  })
  const send = (type: string, data: unknown): void =>
    events.enqueue(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`)
  // Nobody reads the copy for the first tab. It is not cancelled: the package would catch an exception for each chunk.
  await context.createNewResumableStream(name, () => source)
  send('control', { streamNextOffset: '-1' })
  return {
    readUrl,
    append: async chunk => send('data', [chunk]),
    close: async () => {
      send('control', { streamNextOffset: '-1', streamClosed: true })
      events.close()
    },
  }
}
