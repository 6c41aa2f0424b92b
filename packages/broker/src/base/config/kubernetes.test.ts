import { describe, expect, test } from 'vitest'
import { loadConfig } from './load-config.ts'

/** Variables that the kubelet sets for a Service with the ports `client` and `peer`. */
function variablesOf(service: string): Record<string, string> {
  const address = '10.0.0.11'
  const ofPort = (port: number): Record<string, string> => ({
    [`${service}_PORT_${port}_TCP`]: `tcp://${address}:${port}`,
    [`${service}_PORT_${port}_TCP_PROTO`]: 'tcp',
    [`${service}_PORT_${port}_TCP_PORT`]: String(port),
    [`${service}_PORT_${port}_TCP_ADDR`]: address,
  })
  return {
    [`${service}_SERVICE_HOST`]: address,
    [`${service}_SERVICE_PORT`]: '7070',
    [`${service}_SERVICE_PORT_CLIENT`]: '7070',
    [`${service}_SERVICE_PORT_PEER`]: '7080',
    [`${service}_PORT`]: `tcp://${address}:7070`,
    ...ofPort(7070),
    ...ofPort(7080),
  }
}

describe('variables of Services', () => {
  test.each(['MILLRACE', 'MILLRACE_CLIENT', 'MILLRACE_LISTEN'])('those of %s are not taken for settings', service => {
    expect(loadConfig({ env: { ...variablesOf(service), MILLRACE_NODE: '3' } }).node).toBe(3)
  })

  test.each([
    ['MILLRACE_PORT', '7071', variablesOf('MILLRACE')],
    ['MILLRACE_PORT', 'tcp://10.0.0.11:7070', {}],
    ['MILLRACE_SERVICE_HOST', '10.0.0.11', {}],
    ['MILLRACE_LISTEN_CLEINT', 'x', variablesOf('MILLRACE')],
  ])('%s=%s is refused if it is not from a Service', (name, value, others) => {
    expect(() => loadConfig({ env: { ...others, [name]: value } })).toThrow(`unknown variable ${name}`)
  })
})
