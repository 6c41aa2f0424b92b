/** Metrics of OpenID providers, labelled by issuer. */
import { Gauge, type Registry } from '@prometheus-io/client'
import type { ProviderState, ProvidersView } from '../../access/openid/account.ts'

type Label = 'issuer' | 'digest'

const GAUGES: readonly (readonly [string, string, readonly Label[], (state: ProviderState) => number])[] = [
  [
    'millrace_openid_away_since_seconds',
    'When key fetches from the provider began to fail, in seconds since 1970; 0 while they succeed.',
    ['issuer'],
    ({ awaySinceMs = 0 }) => awaySinceMs / 1_000,
  ],
  ['millrace_openid_keys', 'Keys of the provider that this node knows.', ['issuer'], ({ keys }) => keys],
  [
    'millrace_openid_settings_info',
    '1, with a digest of audience and permissions, which all nodes should share.',
    ['issuer', 'digest'],
    () => 1,
  ],
]

export function addProviderMetrics(registry: Registry, providers: Pick<ProvidersView, 'states'>): void {
  for (const [name, help, labelNames, read] of GAUGES) {
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        for (const state of providers.states()) this.labels(...labelNames.map(label => state[label])).set(read(state))
      },
    })
  }
}
