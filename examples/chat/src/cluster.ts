/** Where the streams are: in the cluster that `MILLRACE_URL` names, or in a broker in this process. */
import { readFileSync } from 'node:fs'
import { type Client, connect, signStreamToken } from 'millrace'

export const TOPIC = 'chats'

const { MILLRACE_URL, MILLRACE_TOKEN, SIGNER_KEY_FILE } = process.env
const key = SIGNER_KEY_FILE === undefined ? undefined : readFileSync(SIGNER_KEY_FILE)

/** Whether pages get tokens, which the nodes check. */
export const signsTokens: boolean = key !== undefined
export const nodes: readonly string[] = MILLRACE_URL?.split(',') ?? [await startOwnBroker()]
export const client: Client = connect(nodes, { token: () => MILLRACE_TOKEN })

async function startOwnBroker(): Promise<string> {
  const { startBroker } = await import('millrace/broker')
  const broker = await startBroker({ dataDir: '.millrace', topics: { [TOPIC]: { keys: true, retentionMs: 0 } } })
  return broker.url
}

/** The address at which a browser may read a stream for five minutes. Signing does not call the cluster. */
export async function readUrl(stream: string): Promise<string> {
  const path = `/v1/streams/${TOPIC}/${stream}`
  if (key === undefined) return path
  const scope = { topic: TOPIC, prefix: stream, allow: 'read' } as const
  return `${path}?token=${await signStreamToken({ key, signer: 'chat-pages', ...scope, ttlMs: 300_000 })}`
}
