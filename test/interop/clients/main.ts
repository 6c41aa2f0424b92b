/**
 * `pnpm clients [NAME…]`: runs client libraries of other languages, pinned and with their default settings, against
 * a node. Ends with `N passed, N failed`.
 */
import { startCluster, temporaryFolder } from '../../../packages/testkit/src/index.ts'
import { scriptArguments } from '../../runner/script-arguments.ts'
import { type Checks, kafkaChecks, RPC_CHECKS } from './checks.ts'
import { Driver } from './driver.ts'
import { go, python, type Toolchain } from './toolchains.ts'

interface Library {
  readonly toolchain: Toolchain
  readonly port: 'client' | 'kafka'
  readonly checks: Checks
}

const LIBRARIES: Readonly<Record<string, Library>> = {
  'connect-go': { toolchain: go, port: 'client', checks: RPC_CHECKS },
  'grpc-go': { toolchain: go, port: 'client', checks: RPC_CHECKS },
  'kafka-go': { toolchain: go, port: 'kafka', checks: kafkaChecks({ gaps: 1 }) },
  connectrpc: { toolchain: python, port: 'client', checks: RPC_CHECKS },
  grpcio: { toolchain: python, port: 'client', checks: RPC_CHECKS },
  // This version is older than the code INVALID_RECORD, and reports an unknown error.
  'kafka-python': { toolchain: python, port: 'kafka', checks: kafkaChecks({ gaps: 2, invalidRecord: -1 }) },
  // librdkafka tolerates ten answers that have bytes and no record.
  'confluent-kafka': { toolchain: python, port: 'kafka', checks: kafkaChecks({ gaps: 12 }) },
}

const names = scriptArguments.length > 0 ? scriptArguments : Object.keys(LIBRARIES)
const unknown = names.find(name => LIBRARIES[name] === undefined)
if (unknown !== undefined) throw new RangeError(`there is no ${unknown}, only ${Object.keys(LIBRARIES).join(', ')}`)

const total = { passed: 0, failed: 0 }

async function judge(title: string, check: () => Promise<void>): Promise<void> {
  try {
    await check()
    total.passed++
    process.stdout.write(`${title}: ok\n`)
  } catch (error) {
    total.failed++
    process.stdout.write(`${title}: FAILED ${error instanceof Error ? error.message : String(error)}\n`)
  }
}

async function runLibraries(command: readonly string[], names: readonly string[]): Promise<void> {
  await using cluster = await startCluster({ nodes: 1, kafka: true, secure: false })
  await using sdk = cluster.connect()
  const { url } = cluster.nodes[0]!
  for (const name of names) {
    const { port, checks } = LIBRARIES[name]!
    const driver = new Driver([...command, name, port === 'kafka' ? cluster.kafka[0]! : new URL(url).host])
    for (const [at, [title, check]] of Object.entries(checks).entries())
      await judge(`${name}: ${title}`, () => check({ driver, sdk, url, topic: `${name}-${at}` }))
  }
}

for (const [toolchain, ofToolchain] of Map.groupBy(names, name => LIBRARIES[name]!.toolchain)) {
  using folder = temporaryFolder('clients')
  const command = toolchain(folder.path)
  if ('notRun' in command) process.stdout.write(`${ofToolchain.join(', ')}: not run: ${command.notRun}\n`)
  else await runLibraries(command, ofToolchain)
}
process.stdout.write(`${total.passed} passed, ${total.failed} failed\n`)
process.exitCode = total.failed === 0 ? 0 : 1
