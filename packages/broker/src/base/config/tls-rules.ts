/** Cross-field validation of the TLS and authentication settings. */
import { StartError } from '../support/start-error.ts'
import type { NodeConfig } from './node-config.ts'

const FILES = ['cert', 'key', 'ca'] as const

/**
 * @param isModeGiven whether `tls.mode` is set, and not the default
 * @throws StartError CONFIG_INVALID naming the setting to add or to change
 */
export function checkTls({ tls, auth, cluster }: NodeConfig, isModeGiven: boolean): void {
  const missing = FILES.filter(name => tls[name] === '').map(name => `tls.${name}`)
  if (missing.length < FILES.length && missing.length > 0) {
    const verb = missing.length === 1 ? 'is' : 'are'
    throw invalid(`${missing.join(' and ')} ${verb} missing: tls.cert, tls.key and tls.ca belong together`)
  }
  if (tls.cert === '' && isModeGiven) {
    throw invalid(`tls.mode: ${tls.mode} needs a certificate: add tls.cert, tls.key and tls.ca, or remove tls.mode`)
  }
  if (!auth.enabled || cluster.nodes.length < 2) return
  const reason = 'auth.enabled: the nodes of a cluster authenticate each other by their certificates'
  if (tls.cert === '') throw invalid(`${reason}: add tls.cert, tls.key and tls.ca`)
  if (tls.mode === 'accept') {
    throw invalid(`${reason}, and tls.mode: accept calls the others without TLS: set tls.mode to dial or require`)
  }
}

function invalid(message: string): StartError {
  return new StartError('CONFIG_INVALID', message)
}
