export function stateName({
  isClosed,
  isAbandoned,
}: {
  readonly isClosed: boolean
  readonly isAbandoned: boolean
}): string {
  if (isAbandoned) return 'abandoned'
  return isClosed ? 'closed' : 'open'
}
