/** Commands whose token ends, against a provider that accepts each refresh token once. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, renameSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { createBackup } from '@millrace/broker'
import { sleep } from '@millrace/record/real-timers'
import { expect, onTestFinished, test } from 'vitest'
import { clusterTarget } from '../cluster/cluster-target.ts'
import { describeCluster } from '../cluster/node-api.ts'
import { writeLogin } from './login-file.ts'
import { lockLogin } from './login-lock.ts'
import { OpenLogin } from './open-login.ts'
import { renewLogin } from './renewal.ts'
import { Company, failure, pageOf, run, start } from './testing/company.ts'
import { claimsOf } from './token-times.ts'

const company = await Company.start()
const { provider, broker } = company
const MAIN = fileURLToPath(new URL('../main.ts', import.meta.url))

/** The command in a process of its own. */
function spawnCommand(...args: readonly string[]) {
  const child = spawn(process.execPath, ['--conditions=millrace-source', MAIN, ...args], {
    env: { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' },
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk: Buffer) => {
      output[name] += chunk
    })
  return { child, output, ended: once(child, 'close').then(([code, signal]) => code ?? signal) }
}

/** Holds the provider's answers to renewals back. `answered` resolves when the provider has replaced the refresh token. */
async function slowRenewal(): Promise<{ readonly answered: Promise<void>; readonly release: () => void }> {
  const [answered, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const server = createServer(async (request, response) => {
    const body = new URLSearchParams(await text(request))
    const answer = await (await fetch(provider.urlOf('token'), { method: 'POST', body })).text()
    answered.resolve()
    await released.promise
    response.end(answer)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const login = company.login!
  const tokenUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await writeLogin({ ...login, provider: { ...login.provider, tokenUrl } })
  return { answered: answered.promise, release: released.resolve }
}

test('a young token is used without the provider, and an older one is renewed', async () => {
  await company.logIn()
  const [first, requests] = [company.login!.tokens, { ...provider.requests }]
  expect(await run('topics', 'list')).toMatchObject({ exitCode: 0 })
  expect(provider.requests).toMatchObject({ token: requests.token })
  await company.age('ended')
  expect(await run('topics', 'list')).toMatchObject({ exitCode: 0, stderr: expect.not.stringContaining('login') })
  const second = company.login!.tokens
  expect(second.refreshToken).not.toBe(first.refreshToken)
  await company.age('due')
  const { stdout } = await run('tokens', 'print')
  expect(stdout).toBe(`${company.login!.tokens.accessToken}\n`)
  expect(stdout).not.toContain(second.accessToken)
})

test('of many commands at once one renews, and all get its token', async () => {
  await company.logIn()
  await company.age('ended')
  const before = provider.requests.token
  const ended = company.login!.tokens.accessToken
  const logins = Array.from({ length: 6 }, () => new OpenLogin(company.login!))
  const tokens = await Promise.all(logins.map(login => login.token()))
  await Promise.all(logins.map(login => login.close()))
  expect(tokens).not.toContain(ended)
  expect(new Set(tokens)).toEqual(new Set([company.login!.tokens.accessToken]))
  expect([provider.requests.token - before, provider.sessions.count]).toEqual([1, 1])
  expect(readdirSync(company.folder)).toHaveLength(1)
})

test('a provider that is away changes nothing while the token holds, and is not asked by each command', async () => {
  await company.logIn()
  await company.age('due')
  await provider.goAway()
  const before = provider.requests.token
  await expect
    .poll(async () => [(await run('tokens', 'print')).exitCode, provider.requests.token])
    .toEqual([0, before + 1])
  expect(await run('whoami')).toMatchObject({ exitCode: 0, stderr: '' })
  expect(provider.requests.token).toBe(before + 1)
  await company.age('ended')
  expect(await run('tokens', 'print')).toMatchObject(
    failure(/^millrace: the provider at \S+ cannot be reached: [^;]*$/),
  )
  await provider.comeBack()
  expect(await run('tokens', 'print')).toMatchObject({ exitCode: 0 })
})

test('a session that has ended says what to do, once the cluster refuses the token', async () => {
  await company.logIn()
  provider.sessions.endAll()
  await company.age('due')
  expect(await run('whoami')).toMatchObject({ exitCode: 0, stderr: '' })
  const login = company.login!
  const accessToken = provider.token({ team: 'ops' }, { lifetimeSeconds: -1 })
  await writeLogin({ ...login, tokens: { ...login.tokens, accessToken, renewTimeMs: 0, endTimeMs: 0 } })
  expect(await run('topics', 'list')).toMatchObject(
    failure(/UNAUTHENTICATED.*; your login has ended: run millrace login\n$/),
  )
  expect(await run('tokens', 'print')).toMatchObject(failure(/^millrace: your login has ended: run millrace login\n$/))
})

test('a login without a refresh token says so, and ends with its token', async () => {
  provider.settings.refreshTokens = false
  expect((await company.logIn()).stderr).toContain('gave no refresh token')
  await company.age('ended')
  expect(await run('tokens', 'print')).toMatchObject(failure('run millrace login'))
})

test('a renewal does not bring back a login that was removed', async () => {
  await company.logIn()
  await company.age('ended')
  const stored = company.login!
  await run('logout')
  const login = new OpenLogin(stored)
  await login.token()
  await login.close()
  expect([login.problem, readdirSync(company.folder)]).toEqual(['your login has ended: run millrace login', []])
})

test('a call whose token has ended on its way is made again with a newer one', async () => {
  const tokens = [-1, 300].map(lifetimeSeconds => provider.token({ team: 'ops' }, { lifetimeSeconds }))
  const cluster = clusterTarget([broker.url], { token: async () => tokens.shift()! })
  await expect(describeCluster(cluster)).resolves.toMatchObject({ node: 1 })
})

test('a backup asks for the token before each copy', async () => {
  let asked = 0
  const token = async (): Promise<string> =>
    provider.token({ team: 'ops' }, { lifetimeSeconds: ++asked === 2 ? -1 : 300 })
  const { groups } = await createBackup({ urls: [broker.url], token, out: join(company.home, 'backup') })
  expect(groups.length).toBeGreaterThan(0)
  expect(asked).toBeGreaterThan(2)
})

test('a command goes on beside a slow renewal, and stores its answer before it ends', { tags: ['slow'] }, async () => {
  await company.logIn()
  await company.age('due')
  const { answered, release } = await slowRenewal()
  const { refreshToken } = company.login!.tokens
  const whoami = start('whoami')
  await answered
  await expect.poll(() => whoami.output.stdout).toContain('ada')
  release()
  await whoami.result
  expect(company.login!.tokens.refreshToken).not.toBe(refreshToken)
})

test('a command whose reader has left stores the answer of its renewal, too', { tags: ['slow'] }, async () => {
  await company.logIn()
  await company.age('due')
  const { answered, release } = await slowRenewal()
  const { refreshToken } = company.login!.tokens
  const list = spawnCommand('topics', 'list', '--json')
  list.child.stdout.destroy()
  await answered
  // The command waits a second for the provider, prints, and finds the pipe closed. Nothing shows when it has.
  await Promise.race([list.ended, sleep(2_500)])
  release()
  expect(await list.ended).toBe(0)
  expect(company.login!.tokens.refreshToken).not.toBe(refreshToken)
})

test('a token that another command has renewed is taken without the lock, as in a read-only folder', async () => {
  await company.logIn()
  const { file, tokens } = company.login!
  await using _lock = await lockLogin(file)
  expect(await renewLogin(file, AbortSignal.abort())).toEqual(tokens)
})

test('Ctrl-C ends a login, and a renewal only when its answer is stored', { tags: ['slow'] }, async () => {
  const login = spawnCommand('login', '--no-device')
  await pageOf(login)
  login.child.kill('SIGINT')
  expect(await login.ended).toBe(130)
  await company.logIn()
  await company.age('ended')
  const { answered, release } = await slowRenewal()
  const { refreshToken } = company.login!.tokens
  const whoami = spawnCommand('whoami')
  await answered
  whoami.child.kill('SIGINT')
  release()
  expect(await whoami.ended).toBe('SIGINT')
  expect(company.login!.tokens.refreshToken).not.toBe(refreshToken)
})

test('long commands go on across the end of a token, until the session ends', { tags: ['slow'] }, async () => {
  provider.settings.lifetimeSeconds = 3
  await company.logIn()
  await run('topics', 'create', 'long', '--partitions', '1')
  const append = spawnCommand('append', 'long')
  const readers = [
    start('tail', 'long', '--follow', '--from', 'earliest'),
    start('consume', 'long', '--group', 'billing'),
  ]
  const printed = (): string[] => readers.map(({ output }) => output.stdout)
  append.child.stdin.write('before\n')
  await expect.poll(printed).toEqual(['before\n', 'before\n'])
  const endMs = Number(claimsOf(company.login!.tokens.accessToken)!.exp) * 1000
  await expect.poll(() => Date.now()).toBeGreaterThan(endMs)
  append.child.stdin.end('after\n')
  expect(await append.ended).toBe(0)
  // A record comes again if the stream has ended before its acknowledgement.
  await expect.poll(printed).toEqual(['before\nafter\n', expect.stringContaining('after\n')])
  provider.sessions.endAll()
  const results = await Promise.all(readers.map(({ result }) => result))
  expect(results.map(({ exitCode }) => exitCode)).toEqual([1, 1])
  // The commands share this process, so the first one that ends speaks for both.
  expect(results.map(({ stderr }) => stderr).join()).toContain('run millrace login')
})

test('a long command follows a token file that is replaced', async () => {
  const [file, input] = [join(company.home, 'token'), join(company.home, 'input')]
  const asAdmin = async (...args: string[]) => (await run(...args, '--token', broker.adminToken!)).stdout
  writeFileSync(input, 'record\n')
  await asAdmin('topics', 'create', 'pod', '--partitions', '1')
  await asAdmin('append', 'pod', input)
  writeFileSync(file, await asAdmin('tokens', 'create', 'first', '--allow', 'read:pod'))
  const tail = start('tail', 'pod', '--follow', '--from', 'earliest', '--count', '2', '--token', `@${file}`)
  await expect.poll(() => tail.output.stdout).toBe('record\n')
  writeFileSync(`${file}.next`, provider.token({ team: 'ops' }))
  renameSync(`${file}.next`, file)
  await asAdmin('tokens', 'revoke', 'first')
  await asAdmin('append', 'pod', input)
  expect(await tail.result).toMatchObject({ exitCode: 0, stdout: 'record\nrecord\n' })
})
