/** The consumer group that the parts of its page show. */
import type { Answer } from '../base/wire.ts'

export interface GroupName {
  readonly topic: string
  readonly group: string
}

export type Described = Answer<'GroupService', 'describeGroup'>
