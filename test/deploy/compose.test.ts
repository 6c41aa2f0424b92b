import { loadConfig, parseDuration } from '@millrace/broker'
import { describe, expect, test } from 'vitest'
import { composeServices, SHUTDOWN_MS, textOf } from './deploy-files.ts'

const NODES = [1, 2, 3]

describe.each(NODES)('node %d of compose.yaml', number => {
  const node = composeServices[`node-${number}`]!
  const init = composeServices[`init-${number}`]!
  const env = Object.fromEntries(Object.entries(node.environment!).map(([name, value]) => [name, String(value)]))

  test('has settings with TLS and authentication that match its service', () => {
    const { node: own, cluster, tls, auth, listen } = loadConfig({ env })
    expect(own).toBe(number)
    expect(tls).toMatchObject({ mode: 'require', cert: `/tls/node-${number}.crt`, key: `/tls/node-${number}.key` })
    expect([auth.enabled, listen.plaintext]).toEqual([true, false])
    expect(cluster.nodes).toEqual(
      NODES.map(each => ({ node: each, clientUrl: `https://node-${each}:7070`, peerAddress: `node-${each}:7080` })),
    )
  })

  test('is prepared with its settings and volumes before it starts', () => {
    expect(node.depends_on).toEqual({ [`init-${number}`]: { condition: 'service_completed_successfully' } })
    expect(init.environment).toEqual(node.environment)
    expect(init.volumes).toEqual(node.volumes)
    expect(node.volumes).toEqual([`node-${number}:/data`, 'tls:/tls:ro'])
  })

  test('has more time to stop than it takes', () => {
    expect(parseDuration(node.stop_grace_period!)).toBeGreaterThan(SHUTDOWN_MS)
  })
})

test('the key of the CA is in a volume that no node has', () => {
  expect(composeServices.certs!.volumes).toContain('ca:/data')
  const others = Object.entries(composeServices).filter(([name]) => name !== 'certs')
  expect(others.flatMap(([, { volumes }]) => volumes).filter(volume => volume.startsWith('ca:'))).toEqual([])
})

test('the archiver starts only with its profile, and its variables are not required without it', () => {
  const optional = Object.entries(composeServices).filter(([, { profiles }]) => profiles !== undefined)
  expect(optional).toMatchObject([['archiver', { profiles: ['archiver'] }]])
  expect(textOf('compose.yaml').match(/\$\{.*?\}/g)).toEqual([expect.stringMatching(/:-\}$/)])
})

test('the archiver calls the nodes with a token, has none of their keys, and is not checked like a node', () => {
  const archiver = composeServices.archiver!
  expect(archiver).toMatchObject({
    environment: { MILLRACE_URL: composeServices['node-1']!.environment!.MILLRACE_URL },
    volumes: ['archiver:/data'],
    healthcheck: { disable: true },
    read_only: true,
    cap_drop: ['ALL'],
  })
  expect(archiver.environment!.MILLRACE_TOKEN).toMatch(/^@\/data\//)
})
