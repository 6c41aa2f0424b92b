import { create } from '@bufbuild/protobuf'
import { AppendStreamRequestSchema, Outcome } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import type { CallAccess } from '../../access/call-access.ts'
import { HeldBytes } from '../../access/held-bytes.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { AppendStream } from './append-stream.ts'

test.for([
  ['UNAUTHENTICATED', true],
  ['PERMISSION_DENIED', false],
] as const)('a batch that gets %s after its request was read is retryable: %s', async ([code, retryable]) => {
  const [node] = await startMemoryNodes(1)
  onTestFinished(() => node!.close())
  const access: Pick<CallAccess, 'held' | 'require'> = {
    held: new HeldBytes(2 ** 28).of('producer'),
    require: () => {
      throw new MillraceError(code, 'refused')
    },
  }
  async function* requests() {
    yield { request: create(AppendStreamRequestSchema, { id: 1n, topic: 'orders' }), owned: false }
  }
  const stream = new AppendStream(node!.context, node!.stop.signal, access as CallAccess)
  const results = []
  for await (const response of stream.run(requests())) results.push(...response.results)
  expect(results).toMatchObject([{ result: { value: { code, retryable, outcome: Outcome.NOT_STORED } } }])
})
