/**
 * The steps by which a data folder becomes part of a cluster. `init` writes the identity and an intent: the list of
 * founding nodes or, for joining, the folder's id. `serve` creates the catalogue replica, together with all founding
 * nodes or after admission, and then writes the file `served`. A folder with both intents joins: it discovered during
 * bootstrap that the cluster exists.
 *
 * Invariant: `served` is durable before the node votes, acknowledges records or serves clients. A folder with this file
 * is never bootstrapped again, even if other files are missing, since other nodes may rely on them. A node without it
 * has never voted or acknowledged anything.
 */
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inspectDataFolder } from '@millrace/log-store'
import * as v from 'valibot'
import type { NodeConfig } from '../../base/config/node-config.ts'
import { exists, writeDurably } from '../../base/support/durable-file.ts'
import { StartError } from '../../base/support/start-error.ts'

/** The node that a data folder belongs to. */
export interface NodeIdentity {
  readonly clusterId: string
  readonly nodeId: number
}

export type Founding =
  /** The folder is missing or empty. */
  | { readonly state: 'none' }
  /** `init` was interrupted: the data folder has its identity file and nothing else. */
  | { readonly state: 'begun'; readonly identity: NodeIdentity }
  /** `init` has finished. The node may have a catalogue replica, but has never voted or acknowledged anything. */
  | { readonly state: 'prepared'; readonly identity: NodeIdentity; readonly nodes: readonly number[] }
  /** `init` has prepared the node to join an existing cluster, and it has not served yet. */
  | { readonly state: 'joining'; readonly identity: NodeIdentity; readonly joining: Joining }
  /** A node has served on the folder. `joined` is undefined for a founding node. */
  | { readonly state: 'founded'; readonly identity: NodeIdentity; readonly joined: Joining | undefined }

/** A data folder's stored intent to join an existing cluster. */
export interface Joining {
  /** Random id of the folder. The cluster assigns replica ids to this folder, not to the node. */
  readonly folder: string
  /** Client URLs of nodes of the cluster. */
  readonly urls: readonly string[]
}

const SERVED_FILE = 'served'
const SERVED_TEXT = 'A node has run on this folder. It is never founded again.\n'
const INTENT_FILE = 'founding'
const JOIN_FILE = 'joining'
const MAY_JOIN_FILE = 'may-join'
const MAY_JOIN_TEXT = 'If its cluster exists already, this folder waits until it is admitted there.\n'
/** Folders that a node creates when it serves. */
const DATA = ['log', 'state']

/**
 * Determines the bootstrap state of a data folder without changing it.
 *
 * @throws StartError if the folder is unreadable, has data but no identity file, or has a damaged identity file or list
 * of founding nodes
 */
export async function foundingOf(dataDir: string): Promise<Founding> {
  try {
    const folder = await inspectDataFolder(dataDir)
    if (folder.kind !== 'existing') return { state: 'none' }
    const { identity } = folder
    const names = await readdir(dataDir)
    const joining = names.includes(JOIN_FILE) ? await readJoining(dataDir) : undefined
    if (names.includes(SERVED_FILE)) return { state: 'founded', identity, joined: joining }
    if (joining !== undefined) return { state: 'joining', identity, joining }
    if (names.includes(INTENT_FILE)) return { state: 'prepared', identity, nodes: await readIntent(dataDir) }
    return DATA.some(name => names.includes(name))
      ? { state: 'founded', identity, joined: undefined }
      : { state: 'begun', identity }
  } catch (error) {
    throw StartError.from(error, `data folder ${dataDir}`)
  }
}

/**
 * The founding nodes according to a configuration.
 *
 * @throws StartError CONFIG_INVALID
 */
export function foundingNodes({ node, cluster }: Pick<NodeConfig, 'node' | 'cluster'>): readonly number[] {
  const listed = cluster.nodes.map(entry => entry.node)
  const nodes = listed.length === 0 ? [node] : listed
  if (nodes.includes(node)) return nodes
  throw new StartError('CONFIG_INVALID', `cluster.nodes lists ${nodes.join(', ')}, but not this node, ${node}`)
}

/**
 * Checks that an unfinished bootstrap lists the same founding nodes as the configuration.
 *
 * @throws StartError CONFIG_INVALID
 */
export function checkIntent(founding: Founding, config: NodeConfig): void {
  if (founding.state !== 'prepared') return
  const [intended, configured] = [founding.nodes, foundingNodes(config)].map(nodes => nodes.toSorted((a, b) => a - b))
  if (String(intended) === String(configured)) return
  throw new StartError(
    'CONFIG_INVALID',
    `init prepared data folder ${config.dataDir} for a cluster founded by the nodes ${intended!.join(', ')}, and cluster.nodes lists ${configured!.join(', ')}: correct cluster.nodes or, as long as no node of the cluster has served, remove the folder and run init again`,
  )
}

/**
 * Records that this node founds a cluster together with others. Durable when it resolves.
 *
 * @param nodes ids of all founding nodes, including this one
 */
export async function writeIntent(dataDir: string, nodes: readonly number[]): Promise<void> {
  await writeDurably(dataDir, INTENT_FILE, `${JSON.stringify({ nodes })}\n`)
}

/** Records that this folder joins a cluster. Durable when it resolves. */
export async function writeJoining(dataDir: string, { folder, urls }: Joining): Promise<void> {
  await writeDurably(dataDir, JOIN_FILE, `${JSON.stringify({ folder, urls })}\n`)
}

/** Durably records that the node should join its cluster if the bootstrap finds that the cluster already exists. */
export async function markMayJoin(dataDir: string): Promise<void> {
  await writeDurably(dataDir, MAY_JOIN_FILE, MAY_JOIN_TEXT)
}

export function mayJoin(dataDir: string): Promise<boolean> {
  return exists(join(dataDir, MAY_JOIN_FILE))
}

/** Records that a node has served from this data folder. This is never undone. Durable when it resolves. */
export async function markServed(dataDir: string): Promise<void> {
  if (await exists(join(dataDir, SERVED_FILE))) return
  await writeDurably(dataDir, SERVED_FILE, SERVED_TEXT)
}

/** @throws StartError STORAGE_DAMAGED */
async function readJoining(dataDir: string): Promise<Joining> {
  const path = join(dataDir, JOIN_FILE)
  try {
    return v.parse(JOINING, JSON.parse(await readFile(path, 'utf8')))
  } catch (error) {
    const advice = 'without it the replicas of this folder are unknown. Replace the node'
    throw new StartError('STORAGE_DAMAGED', `${path} is damaged, and ${advice}`, error)
  }
}

const JOINING = v.object({ folder: v.pipe(v.string(), v.minLength(1)), urls: v.array(v.string()) })

/** @throws StartError STORAGE_DAMAGED */
async function readIntent(dataDir: string): Promise<readonly number[]> {
  const path = join(dataDir, INTENT_FILE)
  const text = await readFile(path, 'utf8')
  const nodes = /^\{"nodes":\[(\d+(?:,\d+)*)\]\}\n$/.exec(text)?.[1]
  if (nodes !== undefined) return nodes.split(',').map(Number)
  throw new StartError(
    'STORAGE_DAMAGED',
    `${path} is damaged: no node has served on ${dataDir} yet, so remove it and run init again`,
  )
}
