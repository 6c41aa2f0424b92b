/**
 * Follows docs/operate/kubernetes.md in a new namespace of the cluster in the file `TEST_KUBECONFIG`. The engine at
 * `TEST_DOCKER_HOST` builds the image, and pushes it without a login to `TEST_IMAGE_REGISTRY`, where it stays.
 */
import { randomUUID } from 'node:crypto'
import { resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type CommandRunner, select } from '../../docs/shell-commands.ts'
import { textOf } from '../deploy-files.ts'
import { requireVariable, runnerInClone, TIMEOUT_MS } from './environment.ts'

const inPod = (node: number): string => `kubectl exec millrace-${node} -c millrace --`

async function useNamespace({ terminal }: CommandRunner, kubeconfig: string, namespace: string): Promise<void> {
  await terminal.run(`
    kubectl --kubeconfig '${kubeconfig}' config view --minify --flatten > kubeconfig
    export KUBECONFIG="$PWD/kubeconfig"
    kubectl config set-context --current --namespace ${namespace}
    kubectl create namespace ${namespace}`)
  onTestFinished(async () => {
    await terminal.run(`kubectl delete namespace ${namespace}`)
  }, TIMEOUT_MS)
}

async function followStart(page: CommandRunner, image: string): Promise<void> {
  const shown = 'registry.example/millrace'
  const kustomization = textOf('kubernetes/kustomization.yaml').replace(shown, image)
  page.terminal.save([['deploy/kubernetes/kustomization.yaml', kustomization]])
  page.replace({ [shown]: image, 'append:orders': 'append:orders > shop.token', '--admin': '--admin > alice.token' })
  expect(await page.runThrough('cluster status --wait')).toContain('Healthy')
}

async function followFromOutside(page: CommandRunner): Promise<void> {
  // With local port 0, kubectl chooses a free one.
  page.replace({ 'millrace-client 7070': 'millrace-client 0:client' })
  const port = await (await page.start('port-forward')).printed(/(?<=127\.0\.0\.1:)\d+(?= ->)/)
  page.replace({ 'localhost:7070': `localhost:${port}` })
  expect(await page.runThrough('cluster status')).toContain('Healthy')
  await page.terminal.run(`
    export MILLRACE_URL=https://localhost:${port} MILLRACE_CA=certs/ca.crt
    millrace topics create orders --token @alice.token
    echo 'an order' | millrace append orders --token @shop.token`)
}

async function followLostVolume(page: CommandRunner): Promise<void> {
  const { terminal } = page
  const claimId = () => terminal.run("kubectl get pvc data-millrace-2 --output 'jsonpath={.metadata.uid}'")
  const lost = await claimId()
  await page.runThrough('replace-node')
  expect(await claimId()).not.toBe(lost)
  expect(await terminal.run(`${inPod(1)} millrace cluster status --wait`)).toContain('Healthy')
  expect(await terminal.run(`${inPod(2)} grep -rl 'an order' /data/node`)).toContain('/data/node/')
  expect(await terminal.run(`${inPod(2)} millrace tail orders --url https://millrace-client:7070`)).toBe('an order\n')
}

test('Kubernetes runs the manifests and rebuilds a lost volume', { timeout: TIMEOUT_MS }, async context => {
  const kubeconfig = resolve(requireVariable(context, 'TEST_KUBECONFIG'))
  const host = requireVariable(context, 'TEST_DOCKER_HOST')
  const registry = requireVariable(context, 'TEST_IMAGE_REGISTRY')
  const page = await runnerInClone(select('operate/kubernetes.md'))
  await page.export({ DOCKER_HOST: host })
  // The image has a new name too, so that no machine uses the one of an earlier run.
  const name = `millrace-${randomUUID().slice(0, 8)}`
  await useNamespace(page, kubeconfig, name)

  await followStart(page, `${registry}/${name}`)
  await followFromOutside(page)
  await followLostVolume(page)
  await page.runRemaining()
})
