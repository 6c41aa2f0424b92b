/** Prefixes of the ids of the manual's commands that test/docs/commands.test.ts leaves to the tests in this folder. */

export const DOCKER_STEPS: readonly string[] = ['operate/containers.md']

/** The test follows the whole page. Its other commands need no Kubernetes, and run in both tests. */
export const KUBERNETES_STEPS: readonly string[] = [
  'operate/kubernetes.md#1. Make the image',
  'operate/kubernetes.md#2. Make the certificates: kubectl',
  'operate/kubernetes.md#3. Start the cluster',
  'operate/kubernetes.md#From outside of Kubernetes: kubectl',
  'operate/kubernetes.md#A volume is lost',
]

/** The test also follows the first steps of operate/production.md, which another test runs with stand-ins. */
export const SYSTEMD_STEPS: readonly string[] = [
  'operate/nodes.md#May a node stop?: millrace cluster may-stop 2 --wait && systemctl',
]
