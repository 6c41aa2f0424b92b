/** A founding node gets another address, while the other nodes run with the old one from `cluster.nodes`. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts, type NodeProcess, runMillrace } from '../../end-to-end/base/testkit.ts'
import { until } from '../table/base/stage.ts'
import { changeSettings } from '../table/events/disks.ts'
import { crash, Shop, WAIT_MS } from './shop.ts'

interface Settings {
  readonly listen: object
  readonly cluster: { readonly nodes: readonly { readonly node: number }[] }
}

function changeEntry(inFileOf: NodeProcess, node: number, addresses: object): void {
  changeSettings(inFileOf, ({ cluster }: Settings) => {
    Object.assign(cluster.nodes.find(entry => entry.node === node)!, addresses)
  })
}

/**
 * Gives a node new addresses in the configuration files.
 * @returns a function that runs `update-node` with them
 */
async function readdress(
  shop: Shop,
  moved: NodeProcess,
  inFilesOf: readonly NodeProcess[] = shop.cluster.nodes,
): Promise<() => Promise<unknown>> {
  const [client, peer] = (await freePorts(2)).map(port => `127.0.0.1:${port}`)
  const addresses = { clientUrl: `http://${client}`, peerAddress: peer! }
  changeSettings(moved, ({ listen }: Settings) => Object.assign(listen, { client, peer }))
  for (const node of inFilesOf) changeEntry(node, moved.node, addresses)
  const flags = ['--client-url', addresses.clientUrl, '--peer-address', addresses.peerAddress]
  return () => shop.millrace('cluster', 'update-node', String(moved.node), ...flags)
}

/** Without node 3, an append needs both directions between nodes 1 and 2. */
async function assertServes(shop: Shop, third: NodeProcess): Promise<void> {
  await until('a healthy cluster', async () => (await shop.status()).includes('Healthy'), 500)
  await crash(third)
  await shop.append('second')
  await shop.assertValues(['first', 'second'])
}

export const NEW_ADDRESSES: Readonly<Record<string, () => Promise<void>>> = {
  async 'a founding node returns at another address'() {
    const [shop, , second, third] = await Shop.open()
    await second.stop()
    const update = await readdress(shop, second)
    await update()
    await second.restart()
    await assertServes(shop, third)
  },

  async 'a founding node is replaced at another address'() {
    const [shop, first, second, third] = await Shop.open()
    await crash(second)
    rmSync(second.layout.dataDir, { recursive: true })
    const update = await readdress(shop, second)
    await update()
    await shop.millrace('cluster', 'replace-node', '2', '--no-wait')
    await shop.millrace('init', '--join', first.url, '--config', second.layout.configFile)
    await second.restart()
    await assertServes(shop, third)
  },

  async 'update-node can be repeated for a node that has restarted with the old address'() {
    const [shop, first, second, third] = await Shop.open()
    await second.stop()
    const update = await readdress(shop, second, [second, third])
    await update()
    await first.stop()
    await first.restart()
    await update()
    await second.restart()
    await assertServes(shop, third)
  },

  async 'a restart undoes addresses that cut all nodes off'() {
    const [shop, , , third] = await Shop.open()
    const { env, nodes, processes } = shop.cluster
    const [unused] = await freePorts(1)
    const update = (node: number) => ['cluster', 'update-node', String(node), '--peer-address', `127.0.0.1:${unused}`]
    await Promise.all(nodes.map(({ node }) => runMillrace(update(node), { env })))
    await until('an unhealthy cluster', async () => !(await shop.status()).includes('Healthy'), 500)
    await crash(...nodes)
    await processes.start()
    await assertServes(shop, third)
  },

  async 'status through a removed node survives an address that leads to another program'() {
    const [shop, first] = await Shop.open()
    await shop.client.topics.alter('orders', { replication: 2 })
    const [port] = await freePorts(1)
    await using _other = createServer((_, response) => response.writeHead(404).end()).listen(port, '127.0.0.1')
    await first.stop()
    changeEntry(first, 2, { clientUrl: `http://127.0.0.1:${port}` })
    await first.start()
    await runMillrace(['cluster', 'remove-node', '1'], { env: shop.cluster.via(3).env })
    await sleep(WAIT_MS)
    assert.match(await shop.status(), /\(catalogue\)/)
  },
}
