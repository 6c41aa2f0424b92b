// @module-tag slow
/** The health check of the image, against servers that answer as the admin port does. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { type AddressInfo, createServer as createSilentServer } from 'node:net'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { createAuthority, createNodeCertificate, openAuthority } from '../../packages/certificates/src/index.ts'
import { DEPLOY } from './deploy-files.ts'

interface Check {
  readonly exitCode: number
  readonly output: string
}

async function check(server: Pick<Server, 'listen' | 'address' | 'close'>, path: string): Promise<Check> {
  await once(server.listen(0, '127.0.0.1') as Server, 'listening')
  const { port } = server.address() as AddressInfo
  const args = [join(DEPLOY, 'healthcheck.mjs'), `127.0.0.1:${port}${path}`]
  try {
    return await new Promise(resolve =>
      execFile(process.execPath, args, (error, stdout, stderr) =>
        resolve({ exitCode: error === null ? 0 : Number(error.code), output: stdout + stderr }),
      ),
    )
  } finally {
    server.close()
  }
}

const answer = (request: { url?: string | undefined }, response: import('node:http').ServerResponse): void => {
  response.writeHead(request.url === '/livez' ? 200 : 503).end(`answer to ${request.url}`)
}

test('a node without TLS', async () => {
  expect(await check(createServer(answer), '/livez')).toEqual({ exitCode: 0, output: 'answer to /livez\n' })
  expect(await check(createServer(answer), '/readyz')).toEqual({ exitCode: 1, output: 'answer to /readyz\n' })
})

test('a node with a certificate for other names', async () => {
  const authority = await openAuthority(await createAuthority('orders', 1))
  const files = await createNodeCertificate(authority, { node: 1, hosts: ['node-1'] }, 1)
  expect(await check(createSecureServer(files, answer), '/livez')).toEqual({
    exitCode: 0,
    output: 'answer to /livez\n',
  })
  expect((await check(createSecureServer(files, answer), '/readyz')).exitCode).toBe(1)
})

test('a process that accepts connections and does not answer', async () => {
  const { exitCode, output } = await check(createSilentServer() as unknown as Server, '/livez')
  expect(exitCode).toBe(1)
  expect(output).toContain('no answer within 4000 ms')
})
