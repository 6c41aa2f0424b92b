/** The permissions that RPC methods require, as declared by method options in proto/. */
import { hash } from 'node:crypto'
import { type DescMethod, getOption, hasOption, isMessage, type Message } from '@bufbuild/protobuf'
import {
  ClusterService,
  ConsoleService,
  EraseKeysRequestSchema,
  EraseRequestSchema,
  LogService,
  needs,
  Permission,
  StreamService,
} from '@millrace/proto'

/** Caches the required permissions: reading a protobuf option decodes it, and every stream message is checked. */
const knownNeeds = new Map<DescMethod, Permission>()

/** @throws Error if the method declares no permission, since it must not be served then */
export function needOf(method: DescMethod): Permission {
  const known = knownNeeds.get(method)
  if (known !== undefined) return known
  if (!hasOption(method, needs))
    throw new Error(`${method.parent.typeName}/${method.name} does not declare what it needs`)
  const need = getOption(method, needs)
  knownNeeds.set(method, need)
  return need
}

/** The permission that a call needs before its body is read. */
export function needToBegin(method: DescMethod): Permission {
  return method.parent === StreamService ? Permission.KNOWN_OR_SIGNED : Permission.KNOWN
}

/** Whether a streaming method authorises each write separately, so that a denial does not end the stream. */
export function checksEachWrite(method: DescMethod): boolean {
  return method === LogService.method.appendStream || method === StreamService.method.appendToStreams
}

/**
 * Methods open to every authenticated caller that are needed to display the cluster's state. They check per-topic
 * permissions themselves.
 */
const OPEN_STATE_METHODS: ReadonlySet<DescMethod> = new Set([
  ClusterService.method.describeCluster,
  ConsoleService.method.describeCaller,
  ConsoleService.method.readHistory,
])

/** Whether a method shows the state of the cluster, so that it is also served without a leader of the catalogue. */
export function showsState(method: DescMethod): boolean {
  return OPEN_STATE_METHODS.has(method) || needOf(method) === Permission.MONITOR
}

/** The topic that a request names; '' if there is none. */
export function topicIn(method: DescMethod, request: Message): string {
  const field =
    method.input.field.topic ?? (method.parent.name === 'TopicService' ? method.input.field.name : undefined)
  if (field === undefined) return ''
  return String((request as unknown as Readonly<Record<string, unknown>>)[field.localName] ?? '')
}

/** The consumer group that a request names; '' if there is none. */
export function groupIn(method: DescMethod, request: Message): string {
  const field = method.parent.name === 'GroupService' ? method.input.field.group : undefined
  return field === undefined ? '' : String((request as unknown as Readonly<Record<string, unknown>>)[field.localName])
}

/** The stream that a request names; undefined for methods that are not about one stream. */
export function streamIn(method: DescMethod, request: Message): string | undefined {
  return method.parent === StreamService ? (request as { readonly stream?: string }).stream : undefined
}

const NAMED = ['topic', 'name', 'group', 'partition', 'node', 'toNode'] as const

/** Extracts a request's subject for the audit log: names and numbers, never records. */
export function targetOf(request: Message): Readonly<Record<string, unknown>> {
  const fields = request as unknown as Readonly<Record<string, unknown>>
  const { identity } = fields as { identity?: { name: string } }
  const named = NAMED.flatMap(field => (fields[field] === undefined ? [] : [[field, fields[field]] as const]))
  return {
    ...Object.fromEntries(named),
    ...(identity !== undefined && { name: identity.name }),
    ...(isMessage(request, EraseRequestSchema) && { keySha256: hash('sha256', request.key) }),
    ...(isMessage(request, EraseKeysRequestSchema) && { keysSha256: request.keys.map(key => hash('sha256', key)) }),
  }
}
