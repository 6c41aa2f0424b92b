/** `pnpm pictures`: takes the pictures in docs/images from a cluster of three nodes that runs a shop. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from '../end-to-end/base/testkit.ts'
import { startBrowser, visit } from './browser.ts'
import { openShop, trade } from './shop.ts'

const IMAGES = join(import.meta.dirname, '../../docs/images')
/** Nearly fills the shortest time that charts show. */
const HISTORY_MS = 250_000
/** A page measures its rates over several polls. */
const RATES_MS = 12_000
const WIDTH = 1_120

const PICTURES = [
  { name: 'light', colorScheme: 'light', address: '#/groups', shows: 'Keeps up' },
  { name: 'dark', colorScheme: 'dark', address: '#/groups', shows: 'Keeps up' },
  { name: 'stream', colorScheme: 'light', address: '#/topics/chats/streams?stream=c-1042/support', shows: 'noon' },
  { name: 'flow', colorScheme: 'light', address: '#/topics/reports/flows?flow=spring-range', shows: 'of 5,000' },
] as const

await using browser = await startBrowser()
await using cluster = await startCluster({ secure: false, settings: { 'console.label': 'shop' } })
await using client = cluster.connect()

async function takePicture({ name, colorScheme, address, shows }: (typeof PICTURES)[number]): Promise<void> {
  await using seen = await visit(browser, cluster, { colorScheme, viewport: { width: WIDTH, height: 300 } })
  await seen.open(address)
  await sleep(RATES_MS)
  await seen.page.getByText(shows).first().waitFor()
  await seen.page.screenshot({ path: join(IMAGES, `console-${name}.png`), fullPage: true })
}

await openShop(client)
process.stdout.write(`The shop at ${cluster.urls[0]} runs for five minutes, to fill its charts.\n`)
const closing = new AbortController()
const taken = sleep(HISTORY_MS).then(() => Promise.all(PICTURES.map(takePicture)))
await Promise.all([trade(client, closing.signal), taken.finally(() => closing.abort())])
