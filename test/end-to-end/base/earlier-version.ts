/** The sources of an earlier commit in a temporary folder, with the dependencies that are installed now. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { temporaryFolder } from './testkit.ts'

const CHECKOUT = join(import.meta.dirname, '../../..')

/** Earlier versions refuse to start with a variable that they do not know. */
export const EARLIER_ENV: NodeJS.ProcessEnv = { ...process.env, MILLRACE_LOGIN_DIR: undefined }

/** A shallow clone lacks earlier commits. */
export function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: CHECKOUT }).status === 0
}

export class EarlierVersion implements Disposable {
  readonly #folder = temporaryFolder('earlier')

  constructor(commit: string) {
    const { path } = this.#folder
    const archive = join(path, 'sources.tar')
    execFileSync('git', ['archive', '--output', archive, commit, 'package.json', 'packages'], { cwd: CHECKOUT })
    execFileSync('tar', ['-xf', archive], { cwd: path })
    // Earlier versions import the Prometheus client under its former name.
    link(join(CHECKOUT, 'packages/broker/node_modules/@prometheus-io/client'), join(path, 'node_modules/prom-client'))
    for (const name of readdirSync(join(path, 'packages'))) {
      const folder = join(path, 'packages', name)
      link(folder, join(path, 'node_modules/@millrace', name))
      const installed = join(CHECKOUT, 'packages', name, 'node_modules')
      for (const module of existsSync(installed) ? readdirSync(installed) : [])
        if (module !== '@millrace') link(join(installed, module), join(folder, 'node_modules', module))
    }
  }

  /** Starts a node. Disposing of it kills it. */
  serve(configFile: string): AsyncDisposable {
    const main = join(this.#folder.path, 'packages/cli/src/main.ts')
    const args = ['--conditions=millrace-source', main, 'serve', '--config', configFile]
    const child = spawn(process.execPath, args, { env: EARLIER_ENV, stdio: ['ignore', 'ignore', 'inherit'] })
    const exited = once(child, 'exit')
    return {
      async [Symbol.asyncDispose]() {
        child.kill('SIGKILL')
        await exited
      },
    }
  }

  [Symbol.dispose](): void {
    this.#folder[Symbol.dispose]()
  }
}

function link(target: string, path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  symlinkSync(target, path)
}
