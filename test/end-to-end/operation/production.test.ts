/** Follows docs/operate/production.md: its files and commands, as they are written there. */
import { appendFileSync, copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'vitest'
import { ACCOUNT_STEPS, commandsOf, filesOf, settingsOf, TITLES } from '../../docs/production-page.ts'
import { canStartMachines, type Machines, startMachines } from '../base/machines.ts'

const ROOT = join(import.meta.dirname, '../../..')
const CHANGE_TO_TLS = 'Change a plain cluster to TLS'

const page = it.runIf(canStartMachines())
/**
 * Both tests run at the same time: commands follow one another, and nodes mostly wait. So each needs an `expect` of its own.
 */
const OPTIONS = { concurrent: true, timeout: 900_000 }

function save({ folder }: Machines, files: ReadonlyMap<string, string>): void {
  for (const [name, text] of files) writeFileSync(join(folder, name), text)
}

/** What a reader brings along. */
function bringFiles({ folder }: Machines): void {
  copyFileSync(join(ROOT, 'deploy/millrace.service'), join(folder, 'millrace.service'))
  writeFileSync(join(folder, 'millrace.tgz'), '')
}

/** The test provider listens only on loopback, so each machine runs its own. It saves a token for that machine's node. */
const PROVIDER = `
import { readFileSync, writeFileSync } from 'node:fs'
import { TestProvider } from '@millrace/test-provider'

const tls = { cert: readFileSync('provider/node-1.crt', 'utf8'), key: readFileSync('provider/node-1.key', 'utf8') }
const provider = await TestProvider.start({ port: 8443, path: '/realms/company', tls })
writeFileSync('ann-' + process.argv[2] + '.token', provider.token({ sub: 'ann', realm_access: { roles: ['millrace-reader'] } }))
`

page('leads from empty machines to a secure cluster, and through its maintenance', OPTIONS, async ({ expect }) => {
  await using machines = startMachines()
  bringFiles(machines)
  const left = new Set(TITLES.filter(title => commandsOf(title).length > 0))
  const follow = async (title: string): Promise<string> => {
    left.delete(title)
    save(machines, filesOf(title))
    let output = ''
    for (const block of commandsOf(title)) output += await machines.run(block)
    return output
  }
  await follow('1. Install')
  await follow('2. Make certificates')
  await follow('3. Write the settings')
  await follow('4. Found the cluster')
  expect(await follow('5. Use it')).toMatch(/Healthy.*^from the command$/ms)
  expect((await follow('Renew certificates')).match(/the TLS files were renewed/g)).toHaveLength(3)

  await machines.run('cp certs/ca.crt old-ca.crt')
  await follow('Replace the CA')
  await expect
    .poll(() => machines.run('millrace tokens list --ca old-ca.crt || true'))
    .toContain('signed by a CA that is not trusted')

  await machines.run('cp shop.token revoked.token')
  await follow('Replace or revoke a token')
  await machines.run('node shop.mjs')
  expect(await machines.run('echo a | millrace append orders --token @revoked.token || true')).toContain(
    'UNAUTHENTICATED',
  )
  expect(await machines.run('millrace tokens list --token @admin-2.token')).toMatch(/^admin-2 .*\nshop-2 /m)

  await follow('Restart or upgrade')
  const lost = '/root/millrace.tgz /etc/millrace /etc/systemd/system/millrace.service /var/lib/millrace'
  await machines.run(`ssh root@10.0.0.2 'systemctl stop millrace; userdel millrace; rm -r ${lost}'`)
  await follow('Replace a lost machine')

  const records = await machines.run(
    'millrace cluster status --wait; millrace tail orders --no-follow --token @shop-2.token',
  )
  expect(records.split('\n')).toEqual(expect.arrayContaining(['from a program', 'from curl', 'from the command']))

  // test/interop/keycloak signs in with a real provider. This one starts late, so the script has to wait for it and say why.
  save(machines, new Map([['provider.mjs', PROVIDER]]))
  const withProvider = settingsOf('Tell the nodes').replace('login.example.com', '127.0.0.1:8443')
  appendFileSync(join(machines.folder, 'millrace.yaml'), withProvider)
  await machines.run(`
    millrace certs create-ca --out provider
    millrace certs create-node 1 --host 127.0.0.1 --ca-dir provider --out provider
    cp provider/ca.crt certs/provider-ca.crt
    touch restart.log
    (${commandsOf('Tell the nodes').join('')}) > restart.log 2>&1 &
    restart=$!`)
  await expect
    .poll(() => machines.run('cat restart.log'))
    .toMatch(/node 1: it has no keys of https:\/\/127.0.0.1:8443\/realms\/company.*ECONNREFUSED/)
  await machines.run(`
    for n in 1 2 3; do ssh root@10.0.0.$n "cd $PWD; node --conditions=millrace-source provider.mjs $n" & done
    wait $restart`)
  for (const n of [1, 2, 3])
    expect(await machines.run(`millrace whoami --url https://10.0.0.${n}:7070 --token @ann-${n}.token`)).toContain(
      'realms/company#ann',
    )
  expect([...left]).toEqual([CHANGE_TO_TLS, ...ACCOUNT_STEPS])
})

/** Appends until SIGTERM, and then prints how many records were acknowledged. */
const APPLICATION = `
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text } from 'millrace'

const url = process.argv[2]
const secret = { tls: { ca: 'certs/ca.crt' }, token: () => readFileSync('shop.token', 'utf8').trim() }
const client = connect([1, 2, 3].map(n => url + n + ':7070'), url.startsWith('https:') ? secret : {})
let isOver = false
process.once('SIGTERM', () => { isOver = true })
let count = 0
for (; !isOver; count++, await sleep(20)) await client.topic('orders', { value: text }).append({ value: 'an order' })
await client.close()
console.log(count + ' acknowledged')
`

page('changes a plain cluster to TLS while it takes appends', OPTIONS, async ({ expect }) => {
  await using machines = startMachines()
  bringFiles(machines)
  const settings = filesOf('3. Write the settings')
  save(machines, settings)
  save(machines, filesOf('Restart or upgrade'))
  save(machines, new Map([['application.mjs', APPLICATION]]))
  const write = (text: string): void => save(machines, new Map([['millrace.yaml', text]]))
  const secure = settings.get('millrace.yaml')!.replaceAll('https:', 'http:')

  write(secure.replace(/^tls:.*^cluster:/ms, 'listen.plaintext: true\ncluster:'))
  await machines.run(`
    sed /certs/d copy.sh > copy-plain.sh
    sh copy-plain.sh 1 2 3
    for n in 1 2 3; do
      ssh root@10.0.0.$n "echo 'node: $n' >> /etc/millrace/millrace.yaml"
      ssh root@10.0.0.$n runuser -u millrace -- millrace init --cluster-id shop --config /etc/millrace/millrace.yaml
      ssh root@10.0.0.$n systemctl enable --now millrace
    done
    until millrace topics create orders --url http://10.0.0.1:7070; do sleep 1; done
    node application.mjs http://10.0.0. &`)

  const [certificates, accept, dial, tokens, require] = commandsOf(CHANGE_TO_TLS)
  const added = settingsOf(CHANGE_TO_TLS)
  await machines.run(certificates!)
  write(secure + added)
  await machines.run(accept!)
  write(secure + added.replace('accept', 'dial'))
  await machines.run(dial!)
  await machines.run(tokens!)
  const before = await machines.run('kill $!; wait $!; node application.mjs https://10.0.0. &')
  write(secure)
  await machines.run(require!)
  const after = await machines.run('kill $!; wait $!')

  const acknowledged = [before, after].map(output => Number(/(\d+) acknowledged/.exec(output)?.[1]))
  const records = await machines.run('millrace tail orders --no-follow')
  expect(records.match(/an order/g)).toHaveLength(acknowledged[0]! + acknowledged[1]!)
  expect(await machines.run('curl --no-progress-meter http://10.0.0.1:7070/v1/topics')).toContain('takes TLS only')
})
