/** Where the streams are: in the cluster that `MILLRACE_URL` names, or in a broker in this process. */
import { type Client, connect } from 'millrace'

export const TOPIC = 'chats'

const { MILLRACE_URL, MILLRACE_TOKEN } = process.env

export const client: Client = connect(MILLRACE_URL?.split(',') ?? (await startOwnBroker()), {
  token: () => MILLRACE_TOKEN,
})

async function startOwnBroker(): Promise<string> {
  const { startBroker } = await import('millrace/broker')
  const broker = await startBroker({ dataDir: '.millrace', topics: { [TOPIC]: { keys: true, retentionMs: 0 } } })
  return broker.url
}
