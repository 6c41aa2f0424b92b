/** The types of messages as JSON: what `fetch` gets from the services of a node. */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf'
import type {
  AccessService,
  ClusterService,
  ConsoleService,
  FlowService,
  GroupService,
  LogService,
  ResultService,
  StreamService,
} from '@millrace/proto'

export interface Services {
  readonly AccessService: typeof AccessService
  readonly ClusterService: typeof ClusterService
  readonly ConsoleService: typeof ConsoleService
  readonly FlowService: typeof FlowService
  readonly GroupService: typeof GroupService
  readonly LogService: typeof LogService
  readonly ResultService: typeof ResultService
  readonly StreamService: typeof StreamService
}

export type Name = keyof Services & string
export type Method<S extends Name> = keyof Services[S]['method'] & string

type Part<S extends Name, M extends Method<S>, P extends 'input' | 'output'> = Services[S]['method'][M] extends {
  readonly [part in P]: infer D extends DescMessage
}
  ? MessageShape<D>
  : never

/** The JSON form of a protobuf type: 64-bit integers, bytes and enums are strings. */
export type Json<T> = T extends bigint | Uint8Array
  ? string
  : T extends number
    ? number extends T
      ? number
      : string
    : T extends string | boolean | undefined
      ? T
      : T extends readonly (infer Item)[]
        ? Json<Item>[]
        : { readonly [K in keyof T as K extends '$typeName' | '$unknown' ? never : K]: Json<T[K]> }

export type Answer<S extends Name, M extends Method<S>> = Json<Part<S, M, 'output'>>

type Optional<T> = T extends readonly (infer Item)[]
  ? readonly Optional<Item>[]
  : T extends object
    ? { readonly [K in keyof T]?: Optional<T[K]> }
    : T

export type Request<S extends Name, M extends Method<S>> = Optional<Json<Part<S, M, 'input'>>>
