/** `millrace certs`: a CA for a cluster without a PKI of its own, and the certificates of its nodes and clients. */
import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { certificatesIn } from '@millrace/credentials'
import { Command, Option } from 'commander'
import { jsonOption, parseNode } from '../options/common-options.ts'
import { parseIdentityName } from '../options/identity-name.ts'
import { certificateFacts, certificateLines, dayOf } from '../reports/certificate-report.ts'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseCount } from '../terminal/quantities.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { readAuthority, type WrittenCertificate, writeAuthority, writeCertificate } from './certificate-files.ts'

interface Common {
  readonly days: number
  readonly out: string
  readonly json?: boolean
}

interface AuthorityFlags extends Common {
  readonly clusterId?: string
  readonly nodes: number
}

interface SignFlags extends Common {
  readonly caDir: string
  readonly force?: boolean
}

interface NodeFlags extends SignFlags {
  readonly host: readonly string[]
}

const FOLDER = './certs'
const DAYS_MAX = 36_500
const NODES_MAX = 99
/**
 * Hosts added to every node certificate, for local commands and tunnels. This is safe, since the holder of a node's key
 * is trusted as that node anyway.
 */
const OWN_HOSTS: readonly string[] = ['localhost', '127.0.0.1', '::1']

export function certsCommand(terminal: Terminal): Command {
  return new Command('certs')
    .description('create a CA and certificates for nodes and clients, and inspect certificates')
    .addCommand(authorityCommand(terminal))
    .addCommand(nodeCommand(terminal))
    .addCommand(clientCommand(terminal))
    .addCommand(showCommand(terminal))
}

function authorityCommand(terminal: Terminal): Command {
  return common(
    new Command('create-ca').description('create the CA of a new cluster, and print the id of the cluster'),
    3650,
  )
    .addOption(
      new Option('--cluster-id <ID>', 'the cluster whose certificates it signs (default: a new id)')
        .argParser(parseClusterId)
        .conflicts('nodes'),
    )
    .addOption(
      new Option('--nodes <N>', 'number of founding nodes, numbered from 1; a new id is valid only for them')
        .argParser(text => parseCount(text, '--nodes', 1, NODES_MAX))
        .default(3),
    )
    .action(async ({ clusterId: asked, nodes, days, out, json }: AuthorityFlags) => {
      const clusterId = asked ?? (await newId(nodes))
      const { createAuthority } = await import('@millrace/certificates')
      const written = writeAuthority(out, await createAuthority(clusterId, days))
      if (json === true) return terminal.print(JSON.stringify(written))
      terminal.print(clusterId)
      noteWritten(terminal, written)
      terminal.note(`${written.key} signs for the whole cluster: keep a copy in a safe place, and give it to no node`)
      terminal.note('next, for each node: millrace certs create-node 1 --host NAME')
    })
}

function nodeCommand(terminal: Terminal): Command {
  const command = new Command('create-node')
    .description('create the certificate of a node')
    .argument('<NODE>', 'number of the node', parseNode)
    .addOption(
      new Option(
        '--host <NAMES>',
        `host names and IP addresses of the node, separated by commas; ${OWN_HOSTS.join(', ')} are added`,
      )
        .argParser(parseHosts)
        .makeOptionMandatory(),
    )
  return signed(command).action(async (node: number, { host, days, caDir, out, force, json }: NodeFlags) => {
    const { createNodeCertificate, openAuthority } = await import('@millrace/certificates')
    const authority = await openAuthority(readAuthority(caDir))
    const hosts = [...new Set([...host, ...OWN_HOSTS])]
    const issued = await createNodeCertificate(authority, { node, hosts }, days)
    const written = writeCertificate(out, `node-${node}`, issued, force === true)
    if (json === true) return terminal.print(JSON.stringify(written))
    noteWritten(terminal, written)
    terminal.note(
      `copy both to node ${node} with ${join(caDir, 'ca.crt')}, and name them in its settings tls.cert, tls.key and tls.ca`,
    )
  })
}

function clientCommand(terminal: Terminal): Command {
  const command = new Command('create-client')
    .description('create a client certificate for an identity')
    .argument('<NAME>', 'name of the identity', parseIdentityName)
  return signed(command).action(async (name: string, { days, caDir, out, force, json }: SignFlags) => {
    const { createClientCertificate, openAuthority } = await import('@millrace/certificates')
    const authority = await openAuthority(readAuthority(caDir))
    const written = writeCertificate(out, name, await createClientCertificate(authority, name, days), force === true)
    if (json === true) return terminal.print(JSON.stringify(written))
    noteWritten(terminal, written)
    terminal.note(`to grant permissions: millrace tokens create ${name} --certificate --allow GRANT`)
  })
}

function showCommand(terminal: Terminal): Command {
  return new Command('show')
    .description('show the owner, host names, issuer and expiry of certificates')
    .argument('<FILE...>', 'certificates in PEM')
    .addOption(jsonOption())
    .action((files: readonly string[], { json }: { readonly json?: boolean }) => {
      const found = files.flatMap(file => readCertificates(file).map(text => ({ file, text })))
      const facts = found.map(({ file, text }) => ({ file, ...certificateFacts(new X509Certificate(text)) }))
      if (json === true) terminal.print(JSON.stringify(facts))
      else for (const each of facts) for (const line of certificateLines(each.file, each)) terminal.print(line)
    })
}

function common(command: Command, days: number): Command {
  return command
    .addOption(
      new Option('--days <N>', 'days until the certificate expires')
        .argParser(text => parseCount(text, '--days', 1, DAYS_MAX))
        .default(days),
    )
    .option('--out <DIR>', 'folder for the files', FOLDER)
    .addOption(jsonOption())
}

function signed(command: Command): Command {
  return common(command, 365)
    .option('--ca-dir <DIR>', 'folder with ca.crt and ca.key', FOLDER)
    .option('--force', 'replace an earlier certificate of the same owner')
}

function noteWritten(terminal: Terminal, { cert, key, owner, validUntil }: WrittenCertificate): void {
  terminal.note(`${cert} and ${key}: ${owner}, valid until ${dayOf(validUntil)}`)
}

async function newId(nodes: number): Promise<string> {
  // Imported lazily, so that other commands start without loading the broker.
  const { newClusterId } = await import('@millrace/broker')
  return newClusterId(Array.from({ length: nodes }, (_, at) => at + 1))
}

function parseClusterId(text: string): string {
  if (/^[\x21-\x7e]{1,64}$/.test(text)) return text
  throw new CliError(`--cluster-id: "${text}" is not 1 to 64 printable ASCII characters without spaces`, EXIT.usage)
}

function parseHosts(text: string, before: readonly string[] = []): readonly string[] {
  const hosts = text.split(',').map(part => part.trim())
  for (const host of hosts) {
    if (isIP(host) !== 0 || (host.length <= 253 && HOST.test(host))) continue
    throw new CliError(`--host: "${host}" is not a host name or IP address, such as n1.example or 10.0.0.1`, EXIT.usage)
  }
  return [...before, ...hosts]
}

/** Matches a host name. Allows underscores, which occur in container names. */
const HOST = /^(?:\*\.)?[a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?(?:\.[a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?)*$/i

/** @returns the file's certificates, each as PEM */
function readCertificates(file: string): readonly string[] {
  let text: string
  try {
    text = readFileSync(file, 'utf8')
  } catch (error) {
    throw new CliError(`cannot read ${file}: ${describeError(error)}`, EXIT.usage, { cause: error })
  }
  try {
    return certificatesIn(file, text)
  } catch (error) {
    throw new CliError(describeError(error), EXIT.usage, { cause: error })
  }
}
