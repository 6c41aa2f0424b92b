/**
 * Three Kafka nodes, each broker and controller (KRaft), with the flags of Kafka's own start script. Topics are made with
 * `flush.messages=1`, and producers wait for all replicas in sync, two at least: clients/kafka.ts. Or as they come.
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '@millrace/testkit'
import { type Cluster, NODES, type NotRun, type PeerSettings } from '../cluster.ts'
import { onPath, ServerProcess } from '../server-process.ts'
import { JVM, kafkaClients } from './kafka-clients.ts'

const HEAP = ['-Xms1g', '-Xmx1g']

/** @param nodes fewer for the comparison of answers in test/interop/kafka */
export async function startKafkaCluster(
  folder: string,
  { home, scripts, durability }: PeerSettings,
  nodes: number = NODES,
): Promise<Cluster | NotRun> {
  const clients = kafkaClients(folder, { home, scripts })
  if ('notRun' in clients) return clients
  const { jars } = clients
  if (!onPath('java')) return { notRun: 'no java on PATH; Kafka needs 17 or newer' }
  const ports = await freePorts(2 * nodes)
  const [brokerPorts, controllerPorts] = [ports.slice(0, nodes), ports.slice(nodes)]
  const configs = brokerPorts.map((_, at) => {
    const file = join(folder, `${at + 1}.properties`)
    writeFileSync(file, propertiesOf(at + 1, folder, brokerPorts, controllerPorts, durability === 'same'))
    return file
  })
  const clusterId = randomBytes(16).toString('base64url')
  // In one argument: an id may begin with a dash.
  const format = ['kafka.tools.StorageTool', 'format', `--cluster-id=${clusterId}`, '-c']
  const tool = ['-Xmx256m', '-cp', join(jars, '*'), ...format]
  for (const config of configs) execFileSync('java', [...tool, config], { stdio: ['ignore', 'ignore', 'pipe'] })
  const kafka = readdirSync(jars).find(name => name.startsWith('kafka-clients-')) ?? 'kafka-clients-?'
  const servers: ServerProcess[] = []
  const start = async (node: number): Promise<void> => {
    const command = ['java', ...HEAP, ...JVM, '-cp', join(jars, '*'), 'kafka.Kafka', configs[node - 1]!]
    servers[node - 1] = await ServerProcess.start(`Kafka node ${node}`, command, join(folder, `${node}.log`))
  }
  try {
    for (let node = 1; node <= nodes; node++) await start(node)
  } catch (error) {
    await Promise.all(servers.map(server => server.kill()))
    throw error
  }
  return {
    version: [`Kafka ${kafka.replace(/^kafka-clients-|\.jar$/g, '')}`, ...clients.versions].join(', '),
    client: {
      system: 'kafka',
      brokers: brokerPorts.map(port => `127.0.0.1:${port}`),
      ...clients.config,
      flushes: durability === 'same',
    },
    waysNotRun: clients.waysNotRun,
    servers,
    pids: () => servers.map(server => server.pid),
    kill: node => servers[node - 1]!.kill(),
    restart: start,
    [Symbol.asyncDispose]: async () => void (await Promise.all(servers.map(server => server.stop()))),
  }
}

function propertiesOf(
  node: number,
  folder: string,
  brokerPorts: readonly number[],
  controllerPorts: readonly number[],
  syncs: boolean,
): string {
  const [broker, controller] = [brokerPorts[node - 1], controllerPorts[node - 1]]
  return [
    'process.roles=broker,controller',
    `node.id=${node}`,
    `controller.quorum.voters=${controllerPorts.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join(',')}`,
    'controller.listener.names=CONTROLLER',
    `listeners=PLAINTEXT://127.0.0.1:${broker},CONTROLLER://127.0.0.1:${controller}`,
    `advertised.listeners=PLAINTEXT://127.0.0.1:${broker}`,
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    `log.dirs=${join(folder, `log${node}`)}`,
    'auto.create.topics.enable=false',
    'group.initial.rebalance.delay.ms=0',
    `offsets.topic.replication.factor=${brokerPorts.length}`,
    // For the topic in which groups say how far they are; others are made with settings of their own.
    ...(syncs ? ['log.flush.interval.messages=1', 'min.insync.replicas=2'] : []),
    '',
  ].join('\n')
}
