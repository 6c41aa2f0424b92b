/** The protocol's own server as a process, with its file store. */
import { importPeer } from '../../peers/peer-module.ts'

/** First argument, as JSON. */
export interface ReferenceConfig {
  readonly modules: string
  readonly port: number
  readonly dataDir: string
}

interface ServerModule {
  readonly DurableStreamTestServer: new (options: {
    port: number
    host: string
  }) => {
    store: unknown
    start(): Promise<unknown>
  }
  readonly FileBackedStreamStore: new (options: { dataDir: string; maxFileHandles: number }) => unknown
}

/**
 * One for each session. With its default of 100 the store closes files between a write and its sync, and the server answers
 * that append with 404. The server has no option for it, so it gets a store that is made here.
 */
const OPEN_FILES_MAX = 2_000

const { modules, port, dataDir } = JSON.parse(process.argv[2] ?? '') as ReferenceConfig
const peer = await importPeer<ServerModule>(modules, '@durable-streams/server')
const server = new peer.DurableStreamTestServer({ port, host: '127.0.0.1' })
server.store = new peer.FileBackedStreamStore({ dataDir, maxFileHandles: OPEN_FILES_MAX })
await server.start()
