/** The arguments and the client that the commands below `millrace groups` share. */
import type { Client, ClientOptions } from '@millrace/client'
import type { Command } from 'commander'
import { clusterCommand, clusterOf, type JsonFlags } from '../../options/common-options.ts'

export function inGroup(name: string, description: string): Command {
  return clusterCommand(name, description).argument('<TOPIC>').argument('<GROUP>')
}

/** Imports the SDK lazily, so that other commands start without loading it. */
export async function withClient<T>(
  flags: JsonFlags,
  run: (client: Client) => Promise<T>,
  options: ClientOptions = {},
): Promise<T> {
  const { connect } = await import('@millrace/client')
  const { urls, clientOptions } = clusterOf(flags)
  await using client = connect(urls, { ...clientOptions, ...options })
  return await run(client)
}
