/** A refusal reaches the SDK as a refusal, however often its address has been refused. */
// @module-tag slow
import { startBroker } from '@millrace/broker'
import { connect } from '@millrace/client'
import { expect, test } from 'vitest'

test('the delay for wrong tokens ends before the SDK gives up on the node', async () => {
  await using broker = await startBroker({ settings: { 'auth.enabled': true } })
  const refuse = () => fetch(`${broker.url}/v1/topics`, { headers: { authorization: 'Bearer wrong' } })
  const answers = await Promise.all(Array.from({ length: 15 }, refuse))
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([401]))
  await using client = connect(broker.url, { token: 'wrong' })
  await expect(client.topics.list()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
})
