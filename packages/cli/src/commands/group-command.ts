/** What the commands below `millrace groups` share. */
import type { Client } from '@millrace/client'
import type { Command } from 'commander'
import { clusterCommand, clusterOf, type JsonFlags } from '../options/common-options.ts'

export function inGroup(name: string, description: string): Command {
  return clusterCommand(name, description).argument('<TOPIC>').argument('<GROUP>')
}

/** Imports the SDK lazily, so that other commands start without loading it. */
export async function withClient<T>(flags: JsonFlags, run: (client: Client) => Promise<T>): Promise<T> {
  const { connect } = await import('@millrace/client')
  const { urls, clientOptions } = clusterOf(flags)
  await using client = connect(urls, clientOptions)
  return await run(client)
}
