/** A provider, a node that takes its accounts, and a user's folder for logins, which runs commands in this process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { type ProviderOptions, TestProvider } from '@millrace/test-provider'
import { afterAll, afterEach, beforeEach, expect, vi } from 'vitest'
import { runProgram } from '../../program.ts'
import { streamTerminal } from '../../terminal/terminal.ts'
import { closeLogins } from '../command-logins.ts'
import { loginFor, type StoredLogin, writeLogin } from '../login-file.ts'

export interface Output {
  stdout: string
  stderr: string
}

export interface Result extends Output {
  readonly exitCode: number
}

/** A command that has started, with its output so far. */
export interface Running {
  readonly output: Output
  readonly result: Promise<Result>
}

/** What would make a command choose otherwise on the machine of a developer. */
const VARIABLES = [
  'BROWSER',
  'MILLRACE_TOKEN',
  'MILLRACE_CA',
  'MILLRACE_CERT',
  'MILLRACE_CERT_KEY',
  'MILLRACE_PROVIDER_CA',
]

export class Company {
  readonly provider: TestProvider
  readonly broker: Broker
  /** For files of the test; new for each one. */
  home = ''

  /** Call it at the top of a test file. Each test begins without a login, over ssh, and with the provider's first settings. */
  static async start(options: ProviderOptions = {}, openid: object = {}): Promise<Company> {
    const provider = await TestProvider.start({ users: { ada: { team: 'ops' }, bob: {} }, ...options })
    const permissions = [{ when: { team: 'ops' }, allow: ['administer'] }]
    const { issuer } = provider
    const settings = {
      'auth.enabled': true,
      'auth.openid': {
        issuer,
        audience: 'millrace',
        clientId: 'millrace',
        clockToleranceMs: 0,
        permissions,
        ...openid,
      },
    }
    return new Company(provider, await startBroker({ settings }))
  }

  private constructor(provider: TestProvider, broker: Broker) {
    this.provider = provider
    this.broker = broker
    const settings = { ...provider.settings }
    beforeEach(() => {
      this.home = mkdtempSync(join(tmpdir(), 'millrace-login-'))
      for (const name of VARIABLES) vi.stubEnv(name, undefined)
      vi.stubEnv('SSH_TTY', '/dev/pts/0')
      vi.stubEnv('MILLRACE_LOGIN_DIR', this.folder)
      vi.stubEnv('MILLRACE_URL', broker.url)
    })
    afterEach(async () => {
      await closeLogins()
      vi.unstubAllEnvs()
      rmSync(this.home, { recursive: true })
      Object.assign(provider.settings, settings)
      provider.sessions.endAll()
      await provider.comeBack()
    })
    afterAll(async () => {
      await broker.close()
      await provider.close()
    })
  }

  get folder(): string {
    return join(this.home, 'logins')
  }

  get login(): StoredLogin | undefined {
    return loginFor(this.folder, [this.broker.url])
  }

  /** Logs in as a user who opens the printed address. */
  async logIn(...args: readonly string[]): Promise<Result> {
    const login = start('login', '--no-device', ...args)
    await fetch(await pageOf(login))
    return await login.result
  }

  /** Makes the commands believe that their token is due for renewal, or has ended. */
  async age(state: 'due' | 'ended'): Promise<void> {
    const login = this.login!
    await writeLogin({
      ...login,
      tokens: { ...login.tokens, renewTimeMs: 0, ...(state === 'ended' && { endTimeMs: 0 }) },
    })
  }
}

export function start(...args: readonly string[]): Running {
  const output = { stdout: '', stderr: '' }
  const streamOf = (name: keyof Output): PassThrough =>
    new PassThrough().on('data', (chunk: Buffer) => {
      output[name] += chunk
    })
  const terminal = streamTerminal(streamOf('stdout') as unknown as NodeJS.WriteStream, streamOf('stderr'))
  const result = runProgram(args, terminal).then(async exitCode => {
    await terminal.flush()
    return { exitCode, ...output }
  })
  return { output, result }
}

export function run(...args: readonly string[]): Promise<Result> {
  return start(...args).result
}

/** The address that a login tells its user to open. */
export async function pageOf({ output }: Pick<Running, 'output'>): Promise<URL> {
  const line = /^ {2}(http\S+)\n/m
  await expect.poll(() => output.stderr, { interval: 5 }).toMatch(line)
  return new URL(line.exec(output.stderr)![1]!)
}

/** What a command that has failed with this message looks like. */
export function failure(message: string | RegExp, exitCode = 1): object {
  const stderr = typeof message === 'string' ? expect.stringContaining(message) : expect.stringMatching(message)
  return { exitCode, stdout: '', stderr }
}
