import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { afterEach, describe, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[] = []
afterEach(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

const open = (path: string, headers: Record<string, string> = {}) =>
  fetch(`${nodes[0]!.url}${path}`, { headers: { accept: 'text/html,*/*;q=0.8', ...headers } })

describe('the console', () => {
  test('a browser gets the page, and curl the text', async () => {
    nodes = await startMemoryNodes(1)
    const page = await open('/')
    expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8')
    expect(page.headers.get('content-security-policy')).toContain("default-src 'none'; script-src 'self'")
    const html = await page.text()
    const assets = [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, address]) => address!)
    // Relative, so that a proxy may add any path.
    expect(assets).toHaveLength(3)
    for (const address of assets) {
      expect(address).toMatch(/^console\/\w+-[0-9a-f]{10}\.\w+$/)
      const file = await open(`/${address}`)
      expect([file.status, file.headers.get('cache-control')]).toEqual([200, 'public, max-age=31536000, immutable'])
      expect((await file.text()).length).toBeGreaterThan(100)
    }
    expect(await (await fetch(nodes[0]!.url, { headers: { accept: '*/*' } })).text()).toMatch(/^Millrace/)
  })

  test('comes uncompressed where gzip is not accepted', async () => {
    nodes = await startMemoryNodes(1)
    const [plain, packed] = await Promise.all([
      open('/', { 'accept-encoding': 'identity' }),
      open('/', { 'accept-encoding': 'gzip' }),
    ])
    expect([plain, packed].map(({ headers }) => headers.get('content-encoding'))).toEqual([null, 'gzip'])
    expect(await plain.text()).toBe(await packed.text())
  })

  test('a missing file is named, and there is none where the console is turned off', async () => {
    nodes = await startMemoryNodes(1, { 'console.enabled': false })
    expect((await open('/console/main-0123456789.js')).status).toBe(404)
    expect(await (await open('/')).text()).toMatch(/^Millrace/)
  })
})

/** `fetch` does not let anybody say where a request comes from. */
async function follow(headers: Record<string, string>): Promise<{ status: number; type: string; text: string }> {
  const sent = request(nodes[0]!.url, { headers: { accept: 'text/html', ...headers } }).end()
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  const parts: Buffer[] = []
  for await (const part of response) parts.push(part as Buffer)
  const { statusCode = 0, headers: answered } = response
  return { status: statusCode, type: String(answered['content-type']), text: Buffer.concat(parts).toString() }
}

test('a refusal is a page that says what to do, and hides no markup', async () => {
  nodes = await startMemoryNodes(1)
  const { status, type, text } = await follow({ host: 'queue.example' })
  expect([status, type]).toEqual([403, 'text/html; charset=utf-8'])
  expect(text).toContain('add it to http.allowedHosts')
  expect((await follow({ host: '<img>.example' })).text).toContain('"&lt;img>.example" is not a host name')
})

test('a link in a chat opens the page, and nothing else', async () => {
  nodes = await startMemoryNodes(1)
  const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' }
  expect((await follow(link)).text).toContain('<script')
  expect((await follow({ ...link, 'sec-fetch-mode': 'no-cors', 'sec-fetch-dest': 'iframe' })).status).toBe(403)
})
