/** The signed-in caller and their permissions. */
import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import { call } from '../base/call.ts'
import { setClock } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import type { Answer } from '../base/wire.ts'

export type Caller = Answer<'ConsoleService', 'describeCaller'>

export const SessionContext: preact.Context<Caller | undefined> = createContext<Caller | undefined>(undefined)

/** Returns the caller with their cluster-wide permissions. */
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

/** Returns a text such as `needs manage:orders` if the caller lacks a permission, else undefined. */
export type Missing = (permission: Permission) => string | undefined

export function missingIn({ permissions }: Caller, subject: string, permission: Permission): string | undefined {
  if (permissions.includes(`PERMISSION_${permission.toUpperCase()}`)) return undefined
  return `needs ${permission}${subject === '' ? '' : `:${subject}`}`
}

/** Whether the caller may see every topic. If not, an empty list does not prove that none exist. */
export function useSeesAllTopics(): boolean {
  return useCaller().permissions.some(permission => permission !== 'PERMISSION_MONITOR')
}

/** Permissions are polled, because a node grants only `monitor` until the cluster regains its majority. */
export const CALLER_POLL_MS = 5_000

/** Checks the caller's permissions on a topic or consumer group. All count as missing until they are loaded. */
export function useMissing(topic: string, group = ''): Missing {
  const { data } = usePoll(signal => describeCaller(topic, group, signal), `${topic}/${group}`, CALLER_POLL_MS)
  return permission => {
    if (data === undefined) return 'one moment'
    return missingIn(data, group === '' || permission !== 'consume' ? topic : `${topic}/${group}`, permission)
  }
}
