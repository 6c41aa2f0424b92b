/** Sessions over HTTP: idempotent producers write them behind a load balancer, and two tabs read each one by SSE. */
import { setMaxListeners } from 'node:events'
import { bytes } from '@millrace/client'
import { violated } from '../../base/findings.ts'
import type { Feature } from '../../base/program.ts'
import { until } from '../../base/stage.ts'
import { Balancer } from './balancer.ts'
import { checkSessions, type SessionHistory } from './check-sessions.ts'
import { chunksOfRecord, TOPIC } from './chunks.ts'
import { startLeasedWriters } from './leased-writers.ts'
import { Session } from './session.ts'

const USERS = 4
const FORK_CHANCE = 0.3

export const sessions: Feature = async program => {
  const { stage, client } = program
  await program.createTopic(TOPIC, true, 3)
  const checkLeases = await startLeasedWriters(program)
  const [closing, ended] = [new AbortController(), new AbortController()]
  setMaxListeners(0, ended.signal)
  stage.resources.defer(() => ended.abort())
  const balancer = new Balancer(stage.cluster, ended.signal)
  const all: Session[] = []
  const running = new Set<Session>()
  const failures: string[] = []

  async function runUser(user: number): Promise<void> {
    for (let number = 0; !closing.signal.aborted; number++) {
      const recent = Math.random() < FORK_CHANCE ? all.at(-1) : undefined
      const session = new Session(
        balancer,
        `user-${user}/chat-${number}`,
        recent?.tabs[0].chunks.length ? recent : undefined,
      )
      all.push(session)
      running.add(session)
      await session.run(closing.signal).finally(() => running.delete(session))
    }
  }
  for (let user = 0; user < USERS * stage.load; user++)
    runUser(user).catch(error => failures.push(`user ${user}: ${error}`))

  program.repeatUnretried('writers and tabs', async () => {
    for (const [session, count] of [...running].map(session => [session, session.sent.length] as const))
      await until(`the tabs of ${session.name}`, () =>
        session.tabs.every(tab => tab.isAtEnd || tab.chunks.length >= count),
      )
  })

  return async () => {
    closing.abort()
    await until('the end of all sessions', () => running.size === 0)
    const histories: SessionHistory[] = []
    for (const session of all) {
      const { name, sent, inherited, tabs } = session
      histories.push({
        name,
        sent,
        inherited,
        readings: [...tabs.flatMap(tab => tab.readings), await session.catchUp()],
      })
    }
    // A control record would fail this ordinary reader, since it has no value.
    const records = new Map<string, string[]>()
    for await (const batch of client.topic(TOPIC, { value: bytes }).read({ from: 'earliest' }))
      for (const { key, value } of batch.records) {
        const type = all.find(({ name }) => name === key)?.type ?? 'text/plain'
        records.set(key!, [...(records.get(key!) ?? []), ...chunksOfRecord(type, value)])
      }
    return violated([...failures, ...checkSessions({ sessions: histories, records }), ...(await checkLeases())])
  }
}
