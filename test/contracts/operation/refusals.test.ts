/** A refusal reaches the SDK as a refusal, however often its address has been refused, and whatever a provider does. */
// @module-tag slow
import { startBroker } from '@millrace/broker'
import { connect } from '@millrace/client'
import { TestProvider } from '@millrace/test-provider'
import { expect, test } from 'vitest'
import { AccountNode, trusting } from '../../../packages/broker/src/testing/account-node.ts'

test('the delay for wrong tokens ends before the SDK gives up on the node', async () => {
  await using broker = await startBroker({ settings: { 'auth.enabled': true } })
  const refuse = () => fetch(`${broker.url}/v1/topics`, { headers: { authorization: 'Bearer wrong' } })
  const answers = await Promise.all(Array.from({ length: 15 }, refuse))
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([401]))
  await using client = connect(broker.url, { token: 'wrong' })
  await expect(client.topics.list()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
})

test.each(['from the start', 'later'])(
  'the SDK learns that the node waits for a provider that hangs %s',
  async when => {
    await using provider = await TestProvider.start()
    if (when === 'from the start') await provider.goAway('hang')
    await using node = await AccountNode.start(trusting(provider))
    if (when === 'later') await node.accepts(provider.token())
    await provider.goAway('hang')
    provider.keys.add()
    await using client = connect(node.url, { token: provider.token() })
    const message = expect.stringContaining(provider.issuer)
    await expect(client.topics.list()).rejects.toMatchObject({ retryable: true, message })
  },
)
