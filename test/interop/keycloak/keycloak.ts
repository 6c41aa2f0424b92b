/** A Keycloak for one test run: on loopback, with HTTPS by a CA of its own, and without any data but its administrator. */
import { randomUUID } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ServerProcess } from '../../../bench/src/peers/server-process.ts'
import { createAuthority, createNodeCertificate, openAuthority } from '../../../packages/certificates/src/index.ts'
import { ClusterUser, freePorts, isAlive, waitFor } from '../../end-to-end/base/testkit.ts'
import { keycloakCommand } from './distribution.ts'

const START_MS_MAX = 600_000
/** Certificates end after so many days. */
const VALID_DAYS = 2

export interface Tokens {
  readonly access_token: string
  readonly id_token: string
  readonly refresh_token: string
}

export class Keycloak {
  /** `https://localhost:PORT` */
  readonly url: string
  /** The file with the certificate of its CA. */
  readonly ca: string
  /** Password of the user `admin` in the realm `master`. */
  readonly password: string
  readonly #process: Pick<ServerProcess, 'kill'>
  readonly #caller: ClusterUser

  constructor(url: string, ca: string, password: string, process: Pick<ServerProcess, 'kill'>) {
    this.url = url
    this.ca = ca
    this.password = password
    this.#process = process
    this.#caller = new ClusterUser([url], { tls: { ca } })
  }

  /** Calls the token endpoint of a realm. */
  async tokens(realm: string, form: Readonly<Record<string, string>>): Promise<Tokens> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const body = new URLSearchParams(form).toString()
    return await this.#call('POST', `/realms/${realm}/protocol/openid-connect/token`, headers, body)
  }

  /** Calls the administration API, which is quicker than `kcadm.sh`. `path` follows `/admin/realms`. */
  async admin<Answer = undefined>(method: string, path: string, body?: object): Promise<Answer> {
    const form = { grant_type: 'password', client_id: 'admin-cli', username: 'admin', password: this.password }
    const { access_token } = await this.tokens('master', form)
    const headers = { authorization: `Bearer ${access_token}`, 'content-type': 'application/json' }
    return await this.#call(method, `/admin/realms${path}`, headers, body === undefined ? '' : JSON.stringify(body))
  }

  /** Resolves when its process is gone. */
  async stop(): Promise<void> {
    await this.#process.kill()
  }

  async #call<Answer>(method: string, path: string, headers: Record<string, string>, body: string): Promise<Answer> {
    const response = await this.#caller.fetch(path, { method, headers, body })
    const text = await response.text()
    if (!response.ok) throw new Error(`Keycloak answered ${method} ${path} with ${response.status}: ${text}`)
    return text === '' ? (undefined as Answer) : JSON.parse(text)
  }
}

/** @param folder for its certificates and its log */
export async function startKeycloak(home: string, folder: string): Promise<Keycloak> {
  const { ca, cert, key } = await writeCertificates(folder)
  const [port] = await freePorts(1)
  const url = `https://localhost:${port}`
  const password = randomUUID()
  const options = {
    hostname: url,
    'http-host': '127.0.0.1',
    'https-port': port,
    'https-certificate-file': cert,
    'https-certificate-key-file': key,
    // No cluster, and so no search for other members.
    cache: 'local',
    'bootstrap-admin-username': 'admin',
    'bootstrap-admin-password': password,
    // Otherwise it listens, and answers 503, before it is ready.
    'server-async-bootstrap': false,
  }
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`)
  const log = join(folder, 'keycloak.log')
  const server = await ServerProcess.start('Keycloak', keycloakCommand(home, 'start', '--optimized', ...args), log)
  const isOver = (): boolean => !isAlive(server.pid) || readFileSync(log, 'utf8').includes('Listening on')
  try {
    await waitFor(isOver, { what: 'Keycloak to listen', timeoutMs: START_MS_MAX })
    if (!isAlive(server.pid)) throw new Error('it has ended')
  } catch (cause) {
    await server.kill()
    throw new Error(`Keycloak did not start:\n${server.lastLines}`, { cause })
  }
  return new Keycloak(url, ca, password, server)
}

async function writeCertificates(folder: string): Promise<Record<'ca' | 'cert' | 'key', string>> {
  const authority = await createAuthority('company', VALID_DAYS)
  const server = await createNodeCertificate(
    await openAuthority(authority),
    { node: 1, hosts: ['localhost'] },
    VALID_DAYS,
  )
  const write = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  return {
    ca: write('keycloak-ca.crt', authority.cert),
    cert: write('keycloak.crt', server.cert),
    key: write('keycloak.key', server.key),
  }
}
