/** The banner that `millrace dev` prints when the cluster is ready: addresses and example commands. */
import type { NodeLayout } from '../local-cluster/node-layout.ts'
import { formatCounted } from '../terminal/quantities.ts'
import { left, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'

/** The client port that commands use by default. */
export const DEFAULT_PORT = 7070

export interface BannerFacts {
  readonly layouts: readonly NodeLayout[]
  readonly folder: string
  readonly topic: string
  /** The command with which the user runs millrace, such as `pnpm millrace`. */
  readonly command: string
  /** Whether this run founded the cluster or found it in the folder. */
  readonly founded: boolean
  /** The file with the administrator's token; undefined without authentication. */
  readonly tokenFile: string | undefined
}

export function printBanner(terminal: Terminal, facts: BannerFacts): void {
  const { layouts, folder, topic, command, founded, tokenFile } = facts
  const isSecure = tokenFile !== undefined
  const port = layouts[0]?.ports.client ?? DEFAULT_PORT
  const url = port === DEFAULT_PORT || isSecure ? '' : ` --url http://127.0.0.1:${port}`
  const rows = layouts.map(({ node, clientUrl, adminUrl, ports }) => {
    return [String(node), clientUrl, `localhost:${ports.kafka}`, `${adminUrl}/metrics`]
  })
  const table = tableLines(left('node', 'client', 'kafka', 'metrics'), rows)
  const origin = founded ? `new, in ${folder}` : `as it was, in ${folder}; --fresh empties it`
  terminal.print(`Console: ${terminal.paint('cyan', `${isSecure ? 'https' : 'http'}://localhost:${port}`)}`)
  terminal.print('')
  terminal.print(`${terminal.paint('bold', `Millrace: ${formatCounted(layouts.length, 'node')}`)} (${origin})`)
  terminal.print('')
  for (const [at, line] of table.entries()) terminal.print(`  ${at === 0 ? terminal.paint('dim', line) : line}`)
  terminal.print('')
  terminal.print(`Topic ${terminal.paint('bold', topic)} is there. Try, in another terminal:`)
  terminal.print('')
  const base = `localhost:${port}/v1/topics/${topic}/records`
  const own = [`seq 1000 | ${command} append ${topic}${url}`, `${command} tail ${topic} --from earliest${url}`]
  const others = [
    `curl --data-binary 'hello' ${base}`,
    `curl -N '${base}?from=earliest&live=true'`,
    `kcat -b localhost:${layouts[0]?.ports.kafka} -t ${topic} -C`,
  ]
  const signer = `${command} tokens create chat --new-signer chat.key --allow 'stream:chats/*'`
  for (const line of isSecure ? [...exportLines(layouts[0]!, tokenFile), ...own, signer] : [...own, ...others])
    terminal.print(`  ${terminal.paint('cyan', line)}`)
  terminal.print('')
  terminal.print('Or a stream for each chat session, order or device:')
  terminal.print('')
  for (const line of ['topics create chats --keys', 'streams append chats chat/1 hello', 'streams tail chats chat/1'])
    terminal.print(`  ${terminal.paint('cyan', `${command} ${line}${url}`)}`)
  terminal.print('')
  terminal.print(terminal.paint('dim', `Ctrl-C stops all nodes. Logs: ${folder}/node-*/node.log`))
}

/** Returns the shell exports that point commands and Node.js applications at the dev cluster. */
function exportLines({ clientUrl, tls }: NodeLayout, tokenFile: string): readonly string[] {
  const quoted = (path: string): string => `'${path.replaceAll("'", "'\\''")}'`
  return [
    `export MILLRACE_URL=${clientUrl} NODE_EXTRA_CA_CERTS=${quoted(tls.ca)}`,
    `export MILLRACE_TOKEN="$(cat ${quoted(tokenFile)})"`,
  ]
}
