/** A system that takes the chunks of sessions from this process, and serves them by SSE from another one. */
import type { NotRun } from '../../peers/cluster.ts'
import type { Chunk } from '../chunk-plan.ts'
import type { StreamOptions } from '../options.ts'

export interface System {
  /** What runs, with its versions. */
  readonly description: string
  /** What has been made durable when a reader sees a chunk. */
  readonly durable: string
  /** All processes but this one. Their names tell their present roles. */
  servers(): Promise<readonly Server[]>
  /** @param number of the session, from 0: spreads sessions over servers */
  createSession(name: string, number: number): Promise<Session>
}

export interface Server {
  readonly name: string
  readonly pid: number
  readonly runsOnNode: boolean
}

export interface Session {
  /** Answers with the events `data` and `control` of the Durable Streams protocol. */
  readonly readUrl: string
  /** One call at a time. */
  append(chunk: Chunk): Promise<unknown>
  close(): Promise<unknown>
}

export interface SystemSetup {
  /** Empty, for the system alone. */
  readonly folder: string
  readonly options: StreamOptions
  /** Takes all that has to be ended, also when the start fails. */
  readonly stack: AsyncDisposableStack
  readonly signal: AbortSignal
}

export type StartSystem = (setup: SystemSetup) => Promise<System | NotRun>
