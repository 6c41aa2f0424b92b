/** What is known of the topics to which records go together. */
import type { MillraceError } from '@millrace/record'
import { runningMs } from '../../base/running-clock.ts'
import type { ClusterDirectory, TopicView } from '../../cluster/cluster-directory.ts'
import { checkLevel, RESULTS_LEVEL } from '../../cluster/needed-level.ts'
import type { TopicViews } from './record-placement.ts'

export class TargetTopics {
  readonly #directory: ClusterDirectory
  readonly #ageMaxMs: number

  constructor(directory: ClusterDirectory, topicAgeMaxMs: number) {
    this.#directory = directory
    this.#ageMaxMs = topicAgeMaxMs
  }

  /** Undefined: a topic has to be looked up, or the cluster was too old when it was. */
  known(topics: readonly string[]): TopicViews | undefined {
    const views = new Map<string, TopicView>()
    for (const topic of topics) {
      const view = this.#directory.known(topic)
      if (view === undefined || view.featureLevel < RESULTS_LEVEL) return undefined
      // It may have more partitions by now. Until a node answers, the known number is used.
      if (runningMs() - view.at > this.#ageMaxMs) this.#directory.refresh(topic).catch(() => {})
      views.set(topic, view)
    }
    return views
  }

  /**
   * @param feature for the error: `results of jobs`
   * @throws UNKNOWN_TOPIC, UNREACHABLE, CANCELLED; UNSUPPORTED where the cluster is too old
   */
  async find(topics: readonly string[], feature: string, signal: AbortSignal): Promise<TopicViews> {
    const find = async (topic: string): Promise<[string, TopicView]> => [
      topic,
      await this.atLevel(topic, RESULTS_LEVEL, feature, signal),
    ]
    return this.known(topics) ?? new Map(await Promise.all(topics.map(find)))
  }

  /** Looks up a topic, and requires a feature level of its cluster. Throws as {@link find} does. */
  async atLevel(topic: string, level: number, feature: string, signal: AbortSignal): Promise<TopicView> {
    let view = await this.#directory.topic(topic, signal)
    // The cluster may have been upgraded since.
    if (view.featureLevel < level) view = await this.#directory.refresh(topic, signal)
    checkLevel(view, level, feature)
    return view
  }

  /** @returns whether the error says that one of the views is out of date. They are then looked up again */
  noteRefusal({ code, details }: MillraceError, views: TopicViews): boolean {
    if (code !== 'TOPIC_REPLACED' && code !== 'UNKNOWN_TOPIC') return false
    for (const { name, id } of views.values()) {
      if (this.#directory.known(name)?.id !== id) continue
      if (code === 'TOPIC_REPLACED' && details.topic === name) this.#directory.forgetReplaced(name, id)
      else this.#directory.forget(name)
    }
    return true
  }
}

export function topicsOf(records: readonly { readonly topic: string }[]): readonly string[] {
  return [...new Set(records.map(({ topic }) => topic))]
}

/** Whether no name has gone to another topic between two views of the same names. */
export function isSameTopics(before: TopicViews, after: TopicViews): boolean {
  return [...before.values()].every(({ name, id }) => after.get(name)?.id === id)
}
