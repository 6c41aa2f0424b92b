/** Finding the packages of the peers, and starting their servers. */
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { waitFor } from '@millrace/testkit'
import type { NotRun } from '../../peers/cluster.ts'
import { ServerProcess } from '../../peers/server-process.ts'
import type { SystemSetup } from './system.ts'

export const SETUP_SCRIPT: string = join(import.meta.dirname, '../../peers/setup/streams.sh')
const START_MS = 60_000

/** Undefined where all of them are installed. */
export function missingPackage(modules: string, names: readonly string[]): NotRun | undefined {
  const missing = names.map(name => join(modules, 'node_modules', name)).find(path => !existsSync(path))
  return missing === undefined ? undefined : { notRun: `${missing} is not there; install it with ${SETUP_SCRIPT}` }
}

/** Runs a file of this folder with `config` as its first argument, in JSON. Resolves when it listens. */
export async function startScript(
  name: string,
  file: string,
  config: { readonly port: number },
  setup: SystemSetup,
): Promise<ServerProcess> {
  const command = [process.execPath, join(import.meta.dirname, file), JSON.stringify(config)]
  const server = await ServerProcess.start(name, command, join(setup.folder, `${file}.log`))
  return await adoptServer(server, config.port, setup)
}

/** Leaves its end to the stack, and resolves when it listens. */
export async function adoptServer(
  server: ServerProcess,
  port: number,
  { stack, signal }: SystemSetup,
): Promise<ServerProcess> {
  stack.defer(() => server.kill())
  const listens = async (): Promise<boolean> => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    socket.destroy()
    return true
  }
  try {
    await waitFor(listens, { what: `${server.name} to listen`, timeoutMs: START_MS, signal })
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${server.lastLines}`, { cause: error })
  }
  return server
}
