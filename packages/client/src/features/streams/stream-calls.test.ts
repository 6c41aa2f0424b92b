import { expect, test } from 'vitest'
import { text } from '../../index.ts'
import { ScriptedNode } from '../../testing/scripted-node.ts'

test('a describe that is cancelled before it starts is not_stored', async () => {
  await using client = new ScriptedNode().connect()
  const described = client.topic('chats', { value: text }).stream('chat/1').describe({ signal: AbortSignal.abort() })
  await expect(described).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
})
