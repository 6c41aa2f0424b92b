import { dirname } from 'node:path'
import { loadConfig, parseAddress, parseDuration } from '@millrace/broker'
import { describe, expect, test } from 'vitest'
import { DEPLOY, documentsIn, SHUTDOWN_MS, textOf } from './deploy-files.ts'

interface Variable {
  readonly name: string
  readonly value?: string
}

interface Port {
  readonly name: string
  readonly port: number
}

const [kustomization] = documentsIn('kubernetes/kustomization.yaml')
const manifests = kustomization.resources.flatMap((file: string) => documentsIn(`kubernetes/${file}`))
const manifest = (kind: string, name = 'millrace') =>
  manifests.find(
    (found: { kind: string; metadata: { name: string } }) => found.kind === kind && found.metadata.name === name,
  )
const { metadata, spec } = manifest('StatefulSet')
const pod = spec.template.spec
const [init] = pod.initContainers
const [container] = pod.containers
const NODES: readonly number[] = Array.from({ length: spec.replicas }, (_, at) => spec.ordinals.start + at)

/** As the kubelet does: a variable may refer to those before it. */
function environmentOf(node: number): Readonly<Record<string, string>> {
  const env: Record<string, string> = {}
  for (const { name, value } of container.env as readonly Variable[])
    env[name] = value?.replace(/\$\((\w+)\)/g, (_, other: string) => env[other]!) ?? String(node)
  return env
}

describe.each(NODES)('node %d', number => {
  const env = environmentOf(number)
  const config = loadConfig({ env, file: `${DEPLOY}/kubernetes/millrace.yaml` })

  test('has settings with TLS and authentication that match its pod', () => {
    const host = (node: number): string => `${metadata.name}-${node}.${spec.serviceName}`
    expect(config.cluster.nodes).toEqual(
      NODES.map(node => ({ node, clientUrl: `https://${host(node)}:7070`, peerAddress: `${host(node)}:7080` })),
    )
    expect(config.node).toBe(number)
    expect(config.tls).toMatchObject({
      mode: 'require',
      cert: `/tls/node-${number}.crt`,
      key: `/tls/node-${number}.key`,
    })
    expect([config.auth.enabled, config.listen.plaintext]).toEqual([true, false])
  })

  test('listens on the ports of its pod and the Services', () => {
    const { listen } = config
    const ports = (['client', 'peer', 'admin'] as const).map(name => ({ name, port: parseAddress(listen[name])!.port }))
    expect(container.ports).toEqual(ports.map(({ name, port }) => ({ name, containerPort: port })))
    const services: readonly Port[] = ['millrace', 'millrace-client'].flatMap(
      name => manifest('Service', name).spec.ports,
    )
    for (const port of services) expect(ports).toContainEqual(port)
  })
})

test('the config file is the one that the pods get', () => {
  expect(kustomization.configMapGenerator).toEqual([{ name: 'millrace', files: ['millrace.yaml'] }])
  expect(pod.volumes).toContainEqual({ name: 'config', configMap: { name: 'millrace' } })
  expect(container.volumeMounts).toContainEqual({ name: 'config', mountPath: '/config', readOnly: true })
  expect(environmentOf(1).MILLRACE_CONFIG).toBe('/config/millrace.yaml')
  expect([init.env, init.volumeMounts]).toEqual([container.env, container.volumeMounts])
})

test('all pods start at once, before any is ready, and find each other', () => {
  expect(spec.podManagementPolicy).toBe('Parallel')
  expect(manifest('Service').spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true })
})

test('commands in the pods reach nodes while none is ready, and their own first', () => {
  for (const node of NODES) {
    const host = (other: number): string => `https://${metadata.name}-${other}.${spec.serviceName}:7070`
    expect(environmentOf(node).MILLRACE_URL!.split(',')).toEqual([node, ...NODES].map(host))
  }
})

test('a node that is replaced is waited for by its readiness alone', () => {
  expect(spec.minReadySeconds).toBeUndefined()
  expect(container.readinessProbe.httpGet.path).toBe('/readyz')
})

test('only nodes reach the port of the nodes, and everybody the others', () => {
  const { podSelector, ingress } = manifest('NetworkPolicy').spec
  expect(podSelector.matchLabels).toEqual(spec.selector.matchLabels)
  const numbers = (name: string): number =>
    container.ports.find((port: { name: string }) => port.name === name).containerPort
  expect(ingress).toEqual([
    { ports: [{ port: numbers('client') }, { port: numbers('admin') }] },
    { from: [{ podSelector }], ports: [{ port: numbers('peer') }] },
  ])
})

test('Prometheus finds the admin port of each pod, under a name that its certificate has', () => {
  const [{ scrape_configs: configs }] = documentsIn('kubernetes/prometheus.yaml')
  const [{ scheme, relabel_configs: rules, tls_config: tls }] = configs
  const [{ regex }] = rules
  expect(regex.split(';')).toEqual([spec.template.metadata.labels.app, 'admin'])
  expect(scheme).toBe(container.readinessProbe.httpGet.scheme.toLowerCase())
  expect(textOf('../docs/operate/kubernetes.md')).toContain(`--host millrace-$n.millrace,${tls.server_name}`)
})

test('the PodMonitor scrapes what the configuration for Prometheus does', () => {
  const [{ scrape_configs: configs }] = documentsIn('kubernetes/prometheus.yaml')
  const [{ job_name: job, scheme, tls_config: tls }] = configs
  const { selector, jobLabel, podMetricsEndpoints } = documentsIn('kubernetes/pod-monitor.yaml')[0].spec
  expect(selector).toEqual(spec.selector)
  expect(spec.template.metadata.labels[jobLabel]).toBe(job)
  expect(podMetricsEndpoints).toMatchObject([{ port: 'admin', scheme, tlsConfig: { serverName: tls.server_name } }])
})

test('a node waits until it may stop, and then has more time than it takes', () => {
  const [, wait] = /cluster may-stop "\$MILLRACE_NODE" --wait (\w+)$/.exec(container.lifecycle.preStop.exec.command[2])!
  expect(pod.terminationGracePeriodSeconds * 1000).toBeGreaterThan(parseDuration(wait!)! + SHUTDOWN_MS)
  expect(container.livenessProbe.terminationGracePeriodSeconds * 1000).toBeGreaterThan(SHUTDOWN_MS)
})

test('the Services and the budget select the pods', () => {
  const { labels } = spec.template.metadata
  const selectors = ['millrace', 'millrace-client'].map(name => manifest('Service', name).spec.selector)
  for (const selector of [
    ...selectors,
    manifest('PodDisruptionBudget').spec.selector.matchLabels,
    spec.selector.matchLabels,
  ])
    expect(labels).toMatchObject(selector)
})

describe('the archiver', () => {
  const [deployment, policy] = documentsIn('kubernetes/archiver.yaml')
  const { metadata: own, spec: archiverPod } = deployment.spec.template
  const [archiver] = archiverPod.containers
  const env = Object.fromEntries(archiver.env.map(({ name, value }: Variable) => [name, value]))

  test('is one pod, which runs only if it is added to the kustomization', () => {
    expect(deployment.spec).toMatchObject({ replicas: 1, selector: { matchLabels: own.labels } })
    expect(kustomization.resources).not.toContain('archiver.yaml')
    expect(textOf('kubernetes/kustomization.yaml')).toContain('  # - archiver.yaml\n')
    expect(archiver.image).toBe(container.image)
  })

  test('is not taken for a node, and calls all nodes on a port that is open to it', () => {
    expect(own.labels).not.toMatchObject(spec.selector.matchLabels)
    const urls = loadConfig({ env: environmentOf(1), file: `${DEPLOY}/kubernetes/millrace.yaml` }).cluster.nodes.map(
      ({ clientUrl }) => clientUrl,
    )
    expect(env.MILLRACE_URL.split(',')).toEqual(urls)
    const open = manifest('NetworkPolicy').spec.ingress.find(({ from }: { from?: unknown }) => from === undefined)
    for (const url of urls) expect(open.ports).toContainEqual({ port: Number(new URL(url).port) })
    expect(policy.spec).toEqual({ podSelector: { matchLabels: own.labels }, policyTypes: ['Ingress'] })
  })

  test('is as restricted as a node, and has a memory limit', () => {
    const { fsGroupChangePolicy: _, ...restricted } = pod.securityContext
    expect(archiverPod).toMatchObject({ securityContext: restricted, automountServiceAccountToken: false })
    expect(archiver.securityContext).toEqual(container.securityContext)
    expect(archiver.resources.limits).toEqual({ memory: '512Mi' })
  })

  test('reads its files from Secrets without the keys of nodes', () => {
    const secretOf = (file: string): string => {
      const mount = archiver.volumeMounts.find(({ mountPath }: { mountPath: string }) => mountPath === dirname(file))
      return archiverPod.volumes.find(({ name }: { name: string }) => name === mount.name).secret.secretName
    }
    const files = [env.MILLRACE_CA, env.MILLRACE_TOKEN.slice(1), archiver.args.at(-1)]
    expect(files.map(secretOf)).toEqual(['millrace-ca', 'millrace-archiver', 'millrace-archiver'])
  })
})
