/**
 * The protocol's own server for Node, with its file store. For each append it writes to the file of the stream, waits for
 * fdatasync and for a commit of the new end to LMDB, and only then wakes the readers and answers.
 */
import { join } from 'node:path'
import { freePorts } from '@millrace/testkit'
import type { NotRun } from '../../peers/cluster.ts'
import { installedVersion } from '../../peers/peer-module.ts'
import { missingPackage, startScript } from './peer-servers.ts'
import { ProtocolWriter } from './protocol-writer.ts'
import type { ReferenceConfig } from './reference-process.ts'
import type { System, SystemSetup } from './system.ts'

const PACKAGE = '@durable-streams/server'

export async function startReferenceServer(setup: SystemSetup): Promise<System | NotRun> {
  const { modules } = setup.options
  const missing = missingPackage(modules, [PACKAGE])
  if (missing !== undefined) return missing
  const [port = 0] = await freePorts(1)
  const config: ReferenceConfig = { modules, port, dataDir: join(setup.folder, 'data') }
  const { name, pid } = await startScript('server', 'reference-process.ts', config, setup)
  const writer = setup.stack.use(new ProtocolWriter([`http://127.0.0.1:${port}`], '/chats'))
  return {
    description: `${PACKAGE} ${installedVersion(modules, PACKAGE)}, one process with its file store and an open file for each session; POST`,
    durable: 'the chunk, synced in the file of its stream on the one server',
    servers: async () => [{ name, pid, runsOnNode: true }],
    createSession: (session, number) => writer.createSession(session, number),
  }
}
