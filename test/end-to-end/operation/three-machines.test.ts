import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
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

const PAGE = readFileSync(new URL('../../../docs/operate/cluster.md', import.meta.url), 'utf8')
const NODES = [1, 2, 3]
const onNode = (node: number) => new ClusterUser([`http://127.70.0.${node}:7070`])

it('the configuration and commands of docs/operate/cluster.md create a working cluster', async ({ skip }) => {
  if (process.platform !== 'linux') skip('only Linux provides all addresses of 127.0.0.0/8 by default')
  using folder = temporaryFolder('machines')
  /** Adapts a text of the page to one node, with folders and addresses on this machine. */
  const onMachine = (node: number, text: string): string =>
    text
      .replaceAll('/etc/millrace', `${folder.path}/${node}`)
      .replaceAll('/var/lib/millrace', `${folder.path}/${node}/data`)
      .replaceAll('10.0.0.', '127.70.0.')
  const argsOf = (node: number, command: RegExp): readonly string[] =>
    onMachine(node, command.exec(PAGE)![1]!).split(' ')
  const env = (node: number): Record<string, string> => ({ MILLRACE_LISTEN_ADMIN: `127.70.0.${node}:7090` })

  const config = /```yaml\n(.*?)```/s.exec(PAGE)![1]!
  for (const node of NODES) {
    const own = config.replace('node: 1', `node: ${node}`).replace(/(client|peer): 10\.0\.0\.1/g, `$1: 10.0.0.${node}`)
    mkdirSync(`${folder.path}/${node}/data`, { recursive: true })
    writeFileSync(`${folder.path}/${node}/node.yaml`, onMachine(node, own))
  }
  const first = await runMillrace(argsOf(1, /-u millrace millrace (init --config \S+)$/m), { env: env(1) })
  const id = /--cluster-id (\S+)/.exec(first.stderr)![1]!
  for (const node of [2, 3]) {
    const args = argsOf(node, /-u millrace millrace (init --config \S+ --cluster-id ID)$/m)
    const { exitCode, stderr } = await runMillrace(
      args.map(arg => (arg === 'ID' ? id : arg)),
      { env: env(node) },
    )
    expect(exitCode, stderr).toBe(0)
  }
  await using running = new AsyncDisposableStack()
  const logs = NODES.map(node => running.use(startMillrace(argsOf(node, /^ExecStart=\S+ (.+)$/m), { env: env(node) })))

  const status = argsOf(1, /^ {4}millrace (cluster status .+)$/m)
  await waitFor(async () => (await runMillrace(status)).stdout.includes('Healthy'), {
    what: `a healthy cluster\n${logs.map(({ stdout, stderr }) => stdout + stderr).join('\n')}`,
    timeoutMs: 60_000,
  })
  await createTopic(onNode(2), 'orders')
  expect(await appendOne(onNode(3), 'orders', 'hello')).toMatchObject({ offset: 0 })
})
