/** Checks what "How founding works" in docs/operate/production.md says about a plain cluster. */
import { writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import {
  appendOne,
  ClusterUser,
  createTopic,
  runMillrace,
  startMillrace,
  temporaryFolder,
  waitFor,
} from '../base/testkit.ts'

const NODES = [1, 2, 3]
const hostOf = (node: number): string => `127.70.0.${node}`
const urlOf = (node: number): string => `http://${hostOf(node)}:7070`
const onNode = (node: number) => new ClusterUser([urlOf(node)])

it('three machines found a plain cluster with the id that the first init prints', async ({ skip }) => {
  if (process.platform !== 'linux') skip('only Linux provides all addresses of 127.0.0.0/8 by default')
  using folder = temporaryFolder('machines')
  const fileOf = (node: number): string => `${folder.path}/${node}.json`
  const nodes = NODES.map(node => ({ node, clientUrl: urlOf(node), peerAddress: `${hostOf(node)}:7080` }))
  for (const node of NODES) {
    const host = hostOf(node)
    const listen = { client: `${host}:7070`, peer: `${host}:7080`, admin: `${host}:7090`, plaintext: true }
    writeFileSync(fileOf(node), JSON.stringify({ node, dataDir: `${folder.path}/${node}`, listen, cluster: { nodes } }))
  }
  const first = await runMillrace(['init', '--config', fileOf(1)])
  const id = /--cluster-id (\S+)/.exec(first.stderr)![1]!
  for (const node of [2, 3]) {
    const { exitCode, stderr } = await runMillrace(['init', '--config', fileOf(node), '--cluster-id', id])
    expect(exitCode, stderr).toBe(0)
  }
  await using running = new AsyncDisposableStack()
  const logs = NODES.map(node => running.use(startMillrace(['serve', '--config', fileOf(node)])))

  const status = ['cluster', 'status', '--wait', '--url', `${urlOf(1)},${urlOf(2)}`]
  await waitFor(async () => (await runMillrace(status)).stdout.includes('Healthy'), {
    what: `a healthy cluster\n${logs.map(({ stdout, stderr }) => stdout + stderr).join('\n')}`,
    timeoutMs: 60_000,
  })
  await createTopic(onNode(2), 'orders')
  expect(await appendOne(onNode(3), 'orders', 'hello')).toMatchObject({ offset: 0 })
})
