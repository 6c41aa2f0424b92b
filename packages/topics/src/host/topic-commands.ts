/** Creates, changes and deletes topics, on the leader of the catalogue. `Topics` documents the calls. */
import { CreateTopicCommandSchema, TopicConfigSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { confirmLeader } from '../base/leader-entries.ts'
import { notLeading } from '../base/proposal-errors.ts'
import { alteredHistory, historyAtCreation, type SettingsHistory } from '../base/settings-history.ts'
import type { CreatedTopic, CreateTopic, TopicChanges, TopicConfig, TopicInfo } from '../base/topic-config.ts'
import { changedConfig, checkChanges, checkSettings, resolveConfig, storedChanges } from '../base/topic-config.ts'
import type { CatalogueCommand } from '../catalogue/catalogue-command.ts'
import { type CatalogueProposals, changesNodes } from '../catalogue/catalogue-proposals.ts'
import { unknownTopicError } from '../catalogue/unknown-topic.ts'
import { type AvoidedNodes, NONE_AVOIDED } from '../placement/replica-load.ts'
import type { CatalogueTopicEntry } from '../placement/topic-placement.ts'
import type { NodeSurvey } from '../replicas/node-survey.ts'
import { changeTexts, configTexts, ensuredTopic } from './ensured-topic.ts'
import type { NodeRegistration } from './node-registration.ts'
import type { LocalCatalogue } from './open-catalogue.ts'

interface CommandParts {
  readonly catalogue: LocalCatalogue
  readonly proposals: CatalogueProposals
  readonly registration: Pick<NodeRegistration, 'register'>
  readonly survey: Pick<NodeSurvey, 'avoided'>
}

interface TopicChange {
  readonly changes: TopicChanges
  readonly history: SettingsHistory | undefined
  readonly avoided: AvoidedNodes
}

export class TopicCommands {
  readonly #parts: CommandParts
  #isStopped = false

  constructor(parts: CommandParts) {
    this.#parts = parts
  }

  async create(request: CreateTopic): Promise<CreatedTopic> {
    this.#mustLead()
    await this.#parts.registration.register()
    const { state } = this.#parts.catalogue.machine
    const exists = state.topic(request.name) !== undefined
    if (exists && request.ifNotExists) return this.#ensure(request)
    const { replication } = resolveConfig(request, state.memberNodes().length)
    const avoided = exists ? NONE_AVOIDED : await this.#avoidedFor(replication)
    const result = await this.#parts.proposals.after(changesNodes, () => this.#create(request, avoided))
    // Another caller may have created the topic meanwhile, with other settings.
    if (!result.created && request.ifNotExists) return this.#ensure(request)
    return { ...result, changed: [], presumedAltered: [] }
  }

  /** Puts the settings that a program names for an existing topic into effect. */
  async #ensure({ name, config: named = {} }: CreateTopic): Promise<CreatedTopic> {
    const { replication } = named
    const changesReplicas = replication !== undefined && replication !== this.#entryOf(name).info.config.replication
    const avoided = changesReplicas ? await this.#avoidedFor(replication) : NONE_AVOIDED
    // A deposed leader must not answer from its own state.
    await confirmLeader(this.#parts.catalogue.handle, 'the catalogue')
    return this.#parts.proposals.after(conflictsWith(name), async () => {
      const entry = this.#entryOf(name)
      const { changes, history, changed, presumedAltered } = ensuredTopic(entry, named, this.#keepsHistories)
      const outcome = { created: false, changed, presumedAltered }
      if (history === undefined && Object.keys(changes).length === 0) return { ...outcome, topic: entry.info }
      checkSettings(changes, this.#parts.catalogue.machine.state.memberNodes().length)
      return { ...outcome, topic: await this.#change(entry.info, { changes, history, avoided }) }
    })
  }

  get #keepsHistories(): boolean {
    return this.#parts.proposals.level.allows(CreateTopicCommandSchema.field.history)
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
    const history = this.#keepsHistories ? historyAtCreation(changeTexts(request.config ?? {})) : undefined
    const result = await this.#parts.proposals.propose({
      type: 'createTopic',
      name,
      config,
      ifNotExists,
      nodes,
      history,
    })
    if (result.type !== 'topic')
      throw new MillraceError('INTERNAL', `creating ${name} was answered with ${result.type}`)
    return { topic: result.topic, created: result.created }
  }

  async alter(name: string, changes: TopicChanges): Promise<TopicInfo> {
    this.#mustLead()
    await this.#parts.registration.register()
    const addsReplicas = changes.partitions !== undefined || changes.replication !== undefined
    const replication = changes.replication ?? this.#entryOf(name).info.config.replication
    const avoided = addsReplicas ? await this.#avoidedFor(replication) : NONE_AVOIDED
    return this.#parts.proposals.after(conflictsWith(name), () => this.#alter(name, changes, avoided))
  }

  async #alter(name: string, changes: TopicChanges, avoided: AvoidedNodes): Promise<TopicInfo> {
    const { info, history: known } = this.#entryOf(name)
    checkChanges(info, changes, this.#parts.catalogue.machine.state.memberNodes().length)
    const next = changedConfig(info.config, storedChanges(info.config, changes))
    const history = this.#keepsHistories
      ? alteredHistory(known, configTexts(info.config), configTexts(next))
      : undefined
    return this.#change(info, { changes, history, avoided })
  }

  async #change(info: TopicInfo, { changes, history, avoided }: TopicChange): Promise<TopicInfo> {
    const { state } = this.#parts.catalogue.machine
    const { name } = info
    const nodes = state.nodesFor(changes.replication ?? info.config.replication, avoided)
    const command = {
      type: 'alterTopic',
      name,
      id: info.id,
      changes: storedChanges(info.config, changes),
      nodes,
      avoided,
      history,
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

  #entryOf(name: string): CatalogueTopicEntry {
    const topic = this.#parts.catalogue.machine.state.topic(name)
    if (topic === undefined) throw unknownTopicError(name)
    return topic
  }

  #mustLead(): void {
    const { handle } = this.#parts.catalogue
    if (this.#isStopped) throw new MillraceError('SHUTTING_DOWN', 'the node is stopping')
    if (!handle.leading) throw notLeading(handle, 'the catalogue')
  }
}

/** Selects the commands whose outcome a change of this topic must know. */
function conflictsWith(name: string): (earlier: CatalogueCommand) => boolean {
  return earlier => changesNodes(earlier) || (earlier.type === 'alterTopic' && earlier.name === name)
}
