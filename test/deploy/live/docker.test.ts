/**
 * Follows docs/operate/containers.md on the engine at `TEST_DOCKER_HOST`, whose machine must have the ports
 * 7070, 7080 and 7090 free. The image `millrace` is replaced and stays there. `TEST_DOCKER_NOFILE` lowers the limit of open
 * files in compose.yaml, for an engine that cannot grant it.
 */
import { expect, onTestFinished, test } from 'vitest'
import { type CommandRunner, select } from '../../docs/shell-commands.ts'
import { textOf } from '../deploy-files.ts'
import { requireVariable, runnerInClone, TIMEOUT_MS } from './environment.ts'
import { DOCKER_STEPS } from './steps.ts'

const COMPOSE = 'docker compose -f deploy/compose.yaml'
const IN_BROKER = 'docker exec --interactive --env MILLRACE_URL=http://127.0.0.1:7070 broker millrace'
const IN_NODE_1 = `${COMPOSE} exec node-1 millrace`

async function followSingleNode(page: CommandRunner): Promise<void> {
  const { terminal } = page
  await page.runThrough('docker run --detach')
  await expect.poll(() => terminal.run("docker inspect --format '{{.State.Health.Status}}' broker")).toBe('healthy\n')
  expect(await terminal.run('docker exec broker id -u')).toBe('10001\n')
  await terminal.run(`${IN_BROKER} topics create orders; echo 'an order' | ${IN_BROKER} append orders`)

  await terminal.run('docker stop broker')
  expect(await terminal.run("docker inspect --format '{{.State.ExitCode}}' broker")).toBe('0\n')
  await terminal.run(`docker start broker; ${IN_BROKER} cluster status --wait`)
  expect(await terminal.run(`${IN_BROKER} tail orders`)).toBe('an order\n')
}

async function followCompose(page: CommandRunner): Promise<void> {
  const { terminal } = page
  const compose = textOf('compose.yaml').replace(/(?<=nofile: )\d+/, shown => process.env.TEST_DOCKER_NOFILE || shown)
  terminal.save([['deploy/compose.yaml', compose]])
  expect(await page.runThrough('cluster status')).toContain('Healthy')
  await terminal.run(`${IN_NODE_1} topics create orders`)
  page.replace({ 'append:orders': 'append:orders > shop.token' })
  await page.runThrough('ca.crt')

  // An application with nothing but the network, the token and the copied certificate.
  await terminal.run(`
    docker run --rm --interactive --network millrace_default --env MILLRACE_TOKEN="$(cat shop.token)" \\
      --entrypoint sh millrace -ec '
        cat > ca.crt
        echo "an order" | millrace append orders --url https://node-1:7070 --ca ca.crt' < ca.crt`)
}

async function followLostVolume(page: CommandRunner): Promise<void> {
  const { terminal } = page
  await terminal.run(`
    ${COMPOSE} rm --stop --force node-2 init-2
    docker volume rm millrace_node-2
    ${COMPOSE} up --detach`)
  await page.runThrough('replace-node')
  expect(await terminal.run(`${IN_NODE_1} cluster status --wait`)).toContain('Healthy')
  expect(await terminal.run(`${COMPOSE} exec node-2 grep -rl 'an order' /data`)).toContain('/data/node/')
  await terminal.run(`${COMPOSE} stop node-3`)
  expect(await terminal.run(`${IN_NODE_1} tail orders`)).toBe('an order\n')
}

test('Docker and Compose keep records through a restart and a lost volume', { timeout: TIMEOUT_MS }, async context => {
  const host = requireVariable(context, 'TEST_DOCKER_HOST')
  const page = await runnerInClone(DOCKER_STEPS.flatMap(select))
  await page.export({ DOCKER_HOST: host })
  const names = await page.terminal.run("docker ps --all --format '{{.Names}}'; docker volume ls --quiet")
  expect(names, 'the test would delete these containers or volumes').not.toMatch(/^(broker$|millrace)/m)
  onTestFinished(async () => {
    await page.terminal.run(`${COMPOSE} down --volumes; docker rm --force broker; docker volume rm --force millrace`)
  }, TIMEOUT_MS)

  await followSingleNode(page)
  await followCompose(page)
  await followLostVolume(page)
  await page.runRemaining()
})
