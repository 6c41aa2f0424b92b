/**
 * What "Sign in with the company's accounts" in docs/operate/production.md begins with, on loopback: a Keycloak with the realm
 * `company` and its users, a secure cluster with the topic `orders`, and the terminal of step 5. The nodes have the settings of
 * that section from their start; test/end-to-end/operation/production.test.ts brings them to running nodes.
 */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { settingsOf } from '../../docs/production-page.ts'
import { createTopic, startCluster, type TestCluster, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { type Keycloak, startKeycloak } from './keycloak.ts'
import { Terminal } from './terminal.ts'

export const PASSWORD = 'correct horse'
/** `ann` gets her role from the page, `bob` never gets one, and `eve` is in the group `support`. */
const USERS = [{ username: 'ann' }, { username: 'bob' }, { username: 'eve', groups: ['support'] }] as const

export interface Company extends AsyncDisposable {
  readonly keycloak: Keycloak
  /** `auth.openid` of the nodes. */
  readonly openid: { readonly issuer: string }
  readonly cluster: TestCluster
  readonly terminal: Terminal
}

/** @param home of Keycloak's distribution */
export async function startCompany(home: string): Promise<Company> {
  await using started = new AsyncDisposableStack()
  const { path } = started.use(temporaryFolder('keycloak'))
  const keycloak = started.adopt(await startKeycloak(home, path), each => each.stop())
  await keycloak.admin('POST', '', realm())
  const atKeycloak = (text: string): string => text.replaceAll('https://login.example.com', keycloak.url)

  const { 'auth.openid': written } = parse(atKeycloak(settingsOf('Tell the nodes')))
  // With the defaults, a test would wait a minute for the end of a token or of a key.
  const openid = { ...written, ca: keycloak.ca, clockToleranceMs: 0, renewKeysMs: '5s' }
  const cluster = started.use(await startCluster({ secure: true, kafka: true, settings: { 'auth.openid': openid } }))
  await createTopic(cluster, 'orders')

  const localise = (text: string): string =>
    atKeycloak(text)
      .replace(/https:\/\/10\.0\.0\.(\d):7070/g, (_, node) => cluster.urls[node - 1]!)
      .replace(/10\.0\.0\.(\d):9092/g, (_, node) => cluster.kafka[node - 1]!)
  const terminal = new Terminal(join(path, 'operator'), localise)
  await prepare(terminal, cluster, keycloak, home)
  const all = started.move()
  return { keycloak, openid, cluster, terminal, [Symbol.asyncDispose]: () => all.disposeAsync() }
}

function realm(): object {
  const users = USERS.map(user => ({
    ...user,
    // Keycloak asks for what is missing of these.
    email: `${user.username}@example.com`,
    firstName: user.username,
    lastName: 'Miller',
    enabled: true,
    credentials: [{ type: 'password', value: PASSWORD }],
    // An import leaves out what a user gets who is made in the usual way.
    realmRoles: ['default-roles-company'],
  }))
  return { realm: 'company', enabled: true, groups: [{ name: 'support' }], users }
}

async function prepare(terminal: Terminal, cluster: TestCluster, keycloak: Keycloak, home: string): Promise<void> {
  mkdirSync(join(terminal.folder, 'certs'))
  terminal.save([['admin.token', String(cluster.access.token)]])
  await terminal.run(`
    cp '${cluster.env.MILLRACE_CA}' certs/ca.crt
    cp '${keycloak.ca}' certs/provider-ca.crt
    export MILLRACE_URL=${cluster.urls.join()} MILLRACE_CA=certs/ca.crt MILLRACE_TOKEN=@admin.token
    # A browser that opens nothing: tests take the address from what the command prints.
    export BROWSER=true

    export PATH='${home}/bin':$PATH
    export KC_OPTS='-Duser.home=. -Djavax.net.ssl.trustStore=trust.p12 -Djavax.net.ssl.trustStorePassword=public'
    keytool -importcert -noprompt -file certs/provider-ca.crt -keystore trust.p12 -storepass public
    kcadm.sh config credentials --server ${keycloak.url} --realm master --user admin --password ${keycloak.password}`)
}
