/** Names the software that nodes run, for the command and the console. */

/** Each member is empty if the node does not report it. */
export interface Build {
  readonly version: string
  readonly commit: string
}

/** Returns a semantic version with the commit as build metadata, such as `1.2.0+3bb0e9b6`. */
export function buildName({ version, commit }: Build): string {
  return `${version || 'unknown'}${commit && `+${commit}`}`
}

/** Says which node runs what, or returns undefined if all run the same. */
export function mixedBuilds(nodes: readonly (Build & { readonly node: number })[]): string | undefined {
  const parts = Array.from(
    Map.groupBy(nodes, buildName),
    ([name, same]) => `${name} on ${same.length === 1 ? 'node' : 'nodes'} ${same.map(({ node }) => node).join(', ')}`,
  )
  return parts.length > 1 ? `the nodes run different versions: ${parts.join('; ')}` : undefined
}
