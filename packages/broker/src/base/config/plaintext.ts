/** Listeners that are open to the network need TLS and authentication, unless `listen.plaintext` is set. */
import { StartError } from '../support/start-error.ts'
import { isLoopbackHost, parseAddress } from './address.ts'
import type { NodeConfig } from './node-config.ts'

type Config = Pick<NodeConfig, 'listen' | 'tls' | 'auth'>

const LISTENERS = ['client', 'peer', 'admin', 'kafka'] as const

/** A protection that a listener lacks, and the settings that add it. */
interface Lack {
  readonly what: 'encryption' | 'authentication'
  readonly settings: readonly string[]
}

/**
 * @returns one warning for each listener that is open to the network without protection, to be logged at every start
 * @throws StartError PLAINTEXT_REFUSED naming the settings to add
 */
export function checkPlaintext(config: Config): readonly string[] {
  const { listen } = config
  const warnings: string[] = []
  for (const name of LISTENERS) {
    const address = parseAddress(listen[name])
    if (address === undefined || isLoopbackHost(address.host)) continue
    const lacks = lacksOf(name, config)
    if (lacks.length === 0) continue
    const missing = lacks.map(({ what }) => what).join(' or ')
    if (!listen.plaintext) {
      const settings = lacks.flatMap(lack => lack.settings).join(', ')
      const message = `listen.${name} ${listen[name]} is not a loopback address, and would be open to the network without ${missing}: add ${settings}; or listen on 127.0.0.1; or set listen.plaintext: true to allow that`
      throw new StartError('PLAINTEXT_REFUSED', message)
    }
    warnings.push(`listen.${name} ${listen[name]} is open to the network without ${missing} (listen.plaintext: true)`)
  }
  return warnings
}

function lacksOf(name: (typeof LISTENERS)[number], { tls, auth }: Config): readonly Lack[] {
  const isEncrypted = tls.cert !== '' && tls.mode === 'require'
  const lacks: Lack[] = []
  if (!isEncrypted) {
    const files = ['tls.cert: FILE', 'tls.key: FILE', 'tls.ca: FILE']
    lacks.push({ what: 'encryption', settings: tls.cert === '' ? files : ['tls.mode: require'] })
  }
  // Nodes recognise each other by their certificates.
  if (name === 'peer' && !isEncrypted) lacks.push({ what: 'authentication', settings: [] })
  if (name !== 'peer' && !auth.enabled) lacks.push({ what: 'authentication', settings: ['auth.enabled: true'] })
  return lacks
}
