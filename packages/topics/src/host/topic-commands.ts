/** Creates, changes and deletes topics, on the leader of the catalogue. `Topics` documents the calls. */
import { TopicConfigSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { notLeading } from '../base/proposal-errors.ts'
import type { CreateTopic, TopicChanges, TopicConfig, TopicInfo } from '../base/topic-config.ts'
import { checkChanges, decidesLiftedLimit, resolveConfig, storedChanges } from '../base/topic-config.ts'
import { type CatalogueProposals, changesNodes } from '../catalogue/catalogue-proposals.ts'
import { unknownTopicError } from '../catalogue/unknown-topic.ts'
import { type AvoidedNodes, NONE_AVOIDED } from '../placement/replica-load.ts'
import type { NodeSurvey } from '../replicas/node-survey.ts'
import type { NodeRegistration } from './node-registration.ts'
import type { LocalCatalogue } from './open-catalogue.ts'

interface CommandParts {
  readonly catalogue: LocalCatalogue
  readonly proposals: CatalogueProposals
  readonly registration: Pick<NodeRegistration, 'register'>
  readonly survey: Pick<NodeSurvey, 'avoided'>
}

export class TopicCommands {
  readonly #parts: CommandParts
  #isStopped = false

  constructor(parts: CommandParts) {
    this.#parts = parts
  }

  async create(request: CreateTopic): Promise<{ readonly topic: TopicInfo; readonly created: boolean }> {
    this.#mustLead()
    await this.#parts.registration.register()
    const { state } = this.#parts.catalogue.machine
    const { replication } = resolveConfig(request, state.memberNodes().length)
    const avoided = state.topic(request.name) === undefined ? await this.#avoidedFor(replication) : NONE_AVOIDED
    const ensured = await this.#parts.proposals.after(changesNodes, () => this.#create(request, avoided))
    const retentionMs = request.config?.retentionMs
    if (retentionMs === undefined || !decidesLiftedLimit(ensured.topic.config, retentionMs)) return ensured
    return { topic: await this.alter(request.name, { retentionMs }), created: false }
  }

  /** Asks the other nodes only if there is a choice among them. */
  async #avoidedFor(replication: number): Promise<AvoidedNodes> {
    return replication < this.#parts.catalogue.machine.state.memberNodes().length
      ? this.#parts.survey.avoided()
      : NONE_AVOIDED
  }

  async #create(
    request: CreateTopic,
    avoided: AvoidedNodes,
  ): Promise<{ readonly topic: TopicInfo; readonly created: boolean }> {
    const { state } = this.#parts.catalogue.machine
    const resolved = resolveConfig(request, state.memberNodes().length)
    const replicationBy = request.config?.replication === undefined ? 'default' : 'choice'
    const config: TopicConfig = this.#parts.proposals.level.allows(TopicConfigSchema.field.replicationBy)
      ? { ...resolved, replicationBy }
      : resolved
    const nodes = state.nodesFor(config.replication, avoided)
    const { name, ifNotExists } = request
    const result = await this.#parts.proposals.propose({ type: 'createTopic', name, config, ifNotExists, nodes })
    if (result.type !== 'topic')
      throw new MillraceError('INTERNAL', `creating ${name} was answered with ${result.type}`)
    return { topic: result.topic, created: result.created }
  }

  async alter(name: string, changes: TopicChanges): Promise<TopicInfo> {
    this.#mustLead()
    await this.#parts.registration.register()
    const addsReplicas = changes.partitions !== undefined || changes.replication !== undefined
    const replication = changes.replication ?? this.#describe(name).config.replication
    const avoided = addsReplicas ? await this.#avoidedFor(replication) : NONE_AVOIDED
    return this.#parts.proposals.after(
      earlier => changesNodes(earlier) || (earlier.type === 'alterTopic' && earlier.name === name),
      () => this.#alter(name, changes, avoided),
    )
  }

  async #alter(name: string, changes: TopicChanges, avoided: AvoidedNodes): Promise<TopicInfo> {
    const { state } = this.#parts.catalogue.machine
    const info = this.#describe(name)
    checkChanges(info, changes, state.memberNodes().length)
    const nodes = state.nodesFor(changes.replication ?? info.config.replication, avoided)
    const command = {
      type: 'alterTopic',
      name,
      id: info.id,
      changes: storedChanges(info.config, changes),
      nodes,
      avoided,
    } as const
    const result = await this.#parts.proposals.propose(command)
    if (result.type !== 'topic')
      throw new MillraceError('INTERNAL', `a change of ${name} was answered with ${result.type}`)
    return result.topic
  }

  async delete(name: string): Promise<void> {
    this.#mustLead()
    await this.#parts.proposals.propose({ type: 'deleteTopic', name })
  }

  stop(): void {
    this.#isStopped = true
  }

  #describe(name: string): TopicInfo {
    const topic = this.#parts.catalogue.machine.state.topic(name)
    if (topic === undefined) throw unknownTopicError(name)
    return topic.info
  }

  #mustLead(): void {
    const { handle } = this.#parts.catalogue
    if (this.#isStopped) throw new MillraceError('SHUTTING_DOWN', 'the node is stopping')
    if (!handle.leading) throw notLeading(handle, 'the catalogue')
  }
}
