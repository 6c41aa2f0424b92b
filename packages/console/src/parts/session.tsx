/** Who looks, and what they may do. */
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { call } from '../base/call.ts'
import { setClock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import type { Answer } from '../base/wire.ts'

export type Caller = Answer<'ConsoleService', 'describeCaller'>

export const SessionContext: preact.Context<Caller | undefined> = createContext<Caller | undefined>(undefined)

/** Of the whole cluster. */
export function useCaller(): Caller {
  const caller = useContext(SessionContext)
  if (caller === undefined) throw new Error('there is no session')
  return caller
}

export async function describeCaller(topic = '', group = '', signal?: AbortSignal): Promise<Caller> {
  const caller = await call('ConsoleService', 'describeCaller', { topic, group }, signal)
  setClock(Number(caller.now))
  return caller
}

export type Permission = 'append' | 'read' | 'consume' | 'manage' | 'erase' | 'monitor' | 'administer'

/** Says what is missing for something: `needs manage:orders`; undefined: nothing is. */
export type Missing = (permission: Permission) => string | undefined

export function missingIn({ permissions }: Caller, subject: string, permission: Permission): string | undefined {
  if (permissions.includes(`PERMISSION_${permission.toUpperCase()}`)) return undefined
  return `needs ${permission}${subject === '' ? '' : `:${subject}`}`
}

/** Otherwise lists leave topics and groups out, and an empty one does not mean that there are none. */
export function useSeesAllTopics(): boolean {
  return useCaller().permissions.some(permission => permission !== 'PERMISSION_MONITOR')
}

/** A node without a majority grants only `monitor`: the rest comes back with the cluster. */
export const CALLER_POLL_MS = 5_000

/** What the caller lacks for a topic, or a group of it. While that is not known, nothing is offered. */
export function useMissing(topic: string, group = ''): Missing {
  const { data } = usePoll(signal => describeCaller(topic, group, signal), `${topic}/${group}`, CALLER_POLL_MS)
  return permission => {
    if (data === undefined) return 'one moment'
    return missingIn(data, group === '' || permission !== 'consume' ? topic : `${topic}/${group}`, permission)
  }
}
