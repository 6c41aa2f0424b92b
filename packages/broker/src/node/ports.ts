/**
 * A node's client, admin and Kafka ports. They open before the stores are read, so that a port conflict is reported
 * immediately. Until the node serves, they respond that it is starting.
 */
import type { Logger } from 'pino'
import type { AccessControl } from '../access/access-control.ts'
import { UnauthenticatedConnections } from '../access/unauthenticated-connections.ts'
import { type Address, formatAddress, isLoopbackHost, parseAddress } from '../base/config/address.ts'
import type { NodeConfig } from '../base/config/node-config.ts'
import type { NodeTls } from '../base/config/node-tls.ts'
import type { BrokerCounters } from '../base/support/counters.ts'
import { StartError } from '../base/support/start-error.ts'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import type { OriginRules } from '../ports/http/origin-guard.ts'
import { advertisedAddress } from '../ports/kafka/kafka-addresses.ts'
import { type KafkaListener, listenKafka } from '../ports/kafka/kafka-listener.ts'
import { kafkaNode } from '../ports/kafka/kafka-node.ts'
import type { Metrics } from '../ports/metrics/metrics.ts'
import { adminPortHandler, listenAdmin } from '../ports/server/admin-port.ts'
import { clientPortHandler } from '../ports/server/client-port.ts'
import { connectionsLimit } from '../ports/server/connections-limit.ts'
import { listenHttp } from '../ports/server/http-listener.ts'
import { SwappableHandler } from '../ports/server/port-handler.ts'

export interface PortOptions {
  readonly config: Pick<NodeConfig, 'auth' | 'listen' | 'http' | 'kafka' | 'limits' | 'cluster' | 'node'>
  /** The node's TLS credentials. The listeners take ownership and close them, even if listening fails. */
  readonly tls: NodeTls | undefined
  /** Whether to open the admin port. */
  readonly admin: boolean
  readonly counters: BrokerCounters
  readonly log: Logger
}

export interface NodePorts {
  readonly client: Address
  readonly admin: Address | undefined
  /** Advertised Kafka address of this node as `host:port`, or '' if the Kafka listener is disabled. */
  readonly kafka: string
  readonly tls: NodeTls | undefined
  /** Changes the reason why the node is not ready, until it serves. */
  readonly notReady: (reason: string) => void
  /** Switches the ports from "not ready" responses to the node's request handlers. */
  serve(context: BrokerContext, access: AccessControl, metrics: Metrics): void
  /** Accepts no more connections, and waits up to `graceMs` for open requests. A second call may shorten the wait. */
  close(graceMs: number): Promise<void>
}

/** @throws StartError PORT_IN_USE, ADDRESS_UNAVAILABLE; no port stays open then */
export async function openPorts(options: PortOptions): Promise<NodePorts> {
  try {
    return await open(options)
  } catch (error) {
    options.tls?.close()
    throw error
  }
}

async function open(options: PortOptions): Promise<NodePorts> {
  const { config, counters, log, tls } = options
  await using opened = new AsyncDisposableStack()
  const { listen, limits } = config
  const [clientUnauthenticated, adminUnauthenticated] = config.auth.enabled
    ? [new UnauthenticatedConnections(), new UnauthenticatedConnections()]
    : []
  const clientHandler = new SwappableHandler()
  const client = await listenHttp({
    name: 'client',
    address: addressOf('client', listen.client),
    tls,
    connectionsMax: connectionsLimit(limits.connectionsMax, log),
    streamsPerConnectionMax: limits.streamsPerConnectionMax,
    unauthenticated: clientUnauthenticated,
    log,
    handle: clientHandler.handle,
    counters,
  })
  opened.defer(() => client.close(0))
  const adminHandler = new SwappableHandler()
  const { handle } = adminHandler
  const adminOptions = {
    address: addressOf('admin', listen.admin),
    tls,
    unauthenticated: adminUnauthenticated,
    handle,
    log,
  }
  const admin = options.admin ? await listenAdmin(adminOptions) : undefined
  opened.defer(() => admin?.close(0))
  const kafka = await openKafka(options)
  opened.defer(() => kafka?.close(0))
  const advertised =
    kafka === undefined ? '' : advertisedAddress(config, ownUrl(config, client.address), kafka.address.port)
  opened.move()
  return {
    tls,
    client: client.address,
    admin: admin?.address,
    kafka: advertised,
    notReady: reason => {
      clientHandler.notReady(reason)
      adminHandler.notReady(reason)
    },
    serve: (context, access, metrics) => {
      clientHandler.serve(
        clientPortHandler(context, access, originRules(config, client.address), clientUnauthenticated),
      )
      if (admin !== undefined)
        adminHandler.serve(
          adminPortHandler(context, access, metrics, originRules(config, admin.address), adminUnauthenticated),
        )
      kafka?.serve(kafkaNode(context, config, kafka.address.port), access)
    },
    close: async graceMs => {
      await Promise.all([client.close(graceMs), admin?.close(graceMs), kafka?.close(graceMs)])
      tls?.close()
    },
  }
}

async function openKafka({ config, tls, counters, log }: PortOptions): Promise<KafkaListener | undefined> {
  const { listen, limits } = config
  if (listen.kafka === '') return undefined
  const { connectionsMax } = limits
  return await listenKafka({
    address: addressOf('kafka', listen.kafka),
    tls,
    connectionsMax,
    needsLogin: config.auth.enabled,
    counters,
    log,
  })
}

/** This node's client URL, as advertised to other nodes and clients. */
function ownUrl({ cluster, node }: PortOptions['config'], bound: Address): string {
  return cluster.nodes.find(entry => entry.node === node)?.clientUrl ?? `http://${formatAddress(bound)}`
}

function originRules({ http, cluster, node }: PortOptions['config'], bound: Address): OriginRules {
  const own = cluster.nodes.find(entry => entry.node === node)?.clientUrl
  return {
    loopback: isLoopbackHost(bound.host),
    ...(own !== undefined && { advertisedHost: new URL(own).hostname }),
    allowedHosts: http.allowedHosts,
    allowedOrigins: http.allowedOrigins,
  }
}

/** @throws StartError CONFIG_INVALID */
export function addressOf(name: string, text: string): Address {
  const address = parseAddress(text)
  if (address === undefined) throw new StartError('CONFIG_INVALID', `listen.${name}: ${text} is not host:port`)
  return address
}
