/** A broker that takes the tokens of a provider, and Kafka clients of its accounts that send single requests. */
import { APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { TestProvider } from '@millrace/test-provider'
import { onTestFinished } from 'vitest'
import { type KafkaCaller, type KafkaPort, startKafkaPort } from './kafka-port.ts'

/** A token has those of these permissions that its claim `may` names. */
const PERMISSIONS = ['append:orders', 'consume:orders', 'consume:news', 'monitor']

export interface KafkaAccounts extends KafkaPort {
  readonly provider: TestProvider
  /** A connection that has logged in by OAUTHBEARER. */
  connectAs(token: string): Promise<KafkaCaller>
}

/** Everything ends with the test. @param openid more of `auth.openid` */
export async function startKafkaAccounts(openid: Readonly<Record<string, unknown>> = {}): Promise<KafkaAccounts> {
  const provider = await TestProvider.start()
  onTestFinished(() => provider.close())
  const permissions = PERMISSIONS.map(may => ({ when: { may }, allow: [may] }))
  const port = await startKafkaPort({
    settings: {
      'auth.enabled': true,
      'auth.openid': { issuer: provider.issuer, audience: 'millrace', clockToleranceMs: 0, permissions, ...openid },
    },
    topics: { orders: { partitions: 1 }, news: { partitions: 1 } },
  })
  return {
    ...port,
    provider,
    async connectAs(token: string): Promise<KafkaCaller> {
      const caller = await port.connect()
      const { errorCode, errorMessage } = await logIn(caller.client, token)
      if (errorCode !== KafkaError.NONE) throw new Error(`the login has failed: ${errorMessage}`)
      return caller
    },
  }
}

export interface LoginParts {
  /** Default: `n,,`, which names nobody. */
  readonly header?: string
  /** Each as `key=value`. */
  readonly extensions?: readonly string[]
  /** Version of the SaslAuthenticate request. */
  readonly version?: number
}

/** By OAUTHBEARER, for the first time or again. */
export async function logIn(
  client: ProtocolClient,
  token: string,
  { header = 'n,,', extensions = [], version }: LoginParts = {},
): Promise<MessageOf<typeof APIS.saslAuthenticate.answer>> {
  await client.ask(APIS.saslHandshake, { mechanism: 'OAUTHBEARER' })
  const authBytes = Buffer.from([header, `auth=Bearer ${token}`, ...extensions, '', ''].join('\x01'))
  return await client.ask(APIS.saslAuthenticate, { authBytes }, version)
}
