/** The node settings that operators can see and change. */

export const NODE_FIELDS = {
  clientUrl: { kind: 'text', form: 'URL', fallback: '' },
  peerAddress: { kind: 'text', form: 'HOST:PORT', fallback: '' },
  rack: { kind: 'text', form: 'NAME', fallback: '' },
  drained: { kind: 'choice', choices: [true, false], fallback: false },
} as const

export const NODE_MEANINGS: Readonly<Record<keyof typeof NODE_FIELDS, string>> = {
  clientUrl: 'where clients and other nodes reach its client port',
  peerAddress: 'where other nodes reach its peer port',
  rack: 'replicas of a partition are spread over racks; "" for none',
  drained: 'whether the node moves its leaderships and replicas to other nodes',
}
