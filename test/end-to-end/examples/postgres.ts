/** A Postgres server for one test file, in a temporary folder and on a free port of loopback. */
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, existsSync, globSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { freePorts, isRoot, temporaryFolder } from '../base/testkit.ts'

/** Debian keeps the programs of the server off the path. */
const FOLDERS = [...(process.env.PATH ?? '').split(delimiter), ...globSync('/usr/lib/postgresql/*/bin')]
const PROGRAMS = FOLDERS.find(folder => existsSync(join(folder, 'initdb')))

export const hasPostgres: boolean = PROGRAMS !== undefined

export interface Postgres extends AsyncDisposable {
  /** Returns the superuser's connection URL for a database. */
  url(database: string): string
}

/** Postgres refuses to run as root. */
function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  const id = (option: string): number => Number(execFileSync('id', [option, 'nobody'], { encoding: 'utf8' }))
  return isRoot ? { uid: id('-u'), gid: id('-g') } : undefined
}

export async function startPostgres(): Promise<Postgres> {
  await using stack = new AsyncDisposableStack()
  const { path } = stack.use(temporaryFolder('postgres'))
  const user = serverUser()
  if (user !== undefined) chownSync(path, user.uid, user.gid)
  const options = { ...user, cwd: path, env: { ...process.env, LC_ALL: 'C', PGDATA: path } }
  await promisify(execFile)(join(PROGRAMS!, 'initdb'), ['--no-sync', '--auth=trust', '--username=test'], options)

  const [port] = await freePorts(1)
  // No socket file, and no syncs: the server itself is never killed.
  const server = spawn(join(PROGRAMS!, 'postgres'), ['-h', '127.0.0.1', '-p', String(port), '-k', '', '-F'], options)
  const ended = once(server, 'exit')
  stack.defer(async () => {
    server.kill('SIGQUIT')
    await ended
  })
  await new Promise<void>((resolve, reject) => {
    let log = ''
    server.stderr.setEncoding('utf8').on('data', (text: string) => {
      log += text
      if (log.includes('ready to accept connections')) resolve()
    })
    ended.then(() => reject(new Error(`Postgres has ended:\n${log}`)), reject)
  })
  const running = stack.move()
  return {
    url: database => `postgres://test@127.0.0.1:${port}/${database}`,
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  }
}
