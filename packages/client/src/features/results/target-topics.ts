/** Looks up the metadata of the target topics of results, atomic appends and flows. */
import type { MillraceError } from '@millrace/record'
import { runningMs } from '../../base/running-clock.ts'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import { checkLevel, RESULTS_LEVEL } from '../../cluster/needed-level.ts'
import type { TopicView } from '../../cluster/topic-view.ts'
import type { TopicViews } from './record-placement.ts'

export class TargetTopics {
  readonly #directory: ClusterDirectory
  readonly #ageMaxMs: number

  constructor(directory: ClusterDirectory, topicAgeMaxMs: number) {
    this.#directory = directory
    this.#ageMaxMs = topicAgeMaxMs
  }

  /** Returns the topics' cached metadata, or undefined if any is missing or has too low a feature level. */
  known(topics: readonly string[]): TopicViews | undefined {
    const views = new Map<string, TopicView>()
    for (const topic of topics) {
      const view = this.#directory.known(topic)
      if (view === undefined || view.featureLevel < RESULTS_LEVEL) return undefined
      // The topic may have gained partitions. Refresh in the background and use the cached count meanwhile.
      if (runningMs() - view.at > this.#ageMaxMs) this.#directory.refresh(topic).catch(() => {})
      views.set(topic, view)
    }
    return views
  }

  /**
   * Returns the topics' metadata, fetching it if needed.
   * @param feature named in the error, e.g. `results of jobs`
   * @throws UNKNOWN_TOPIC, UNREACHABLE, CANCELLED; UNSUPPORTED if the feature level is too low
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
    // The cluster may have been upgraded since the metadata was cached.
    if (view.featureLevel < level) view = await this.#directory.refresh(topic, signal)
    checkLevel(view, level, feature)
    return view
  }

  /**
   * Evicts the topics' cached metadata if the error shows that it is stale.
   * @returns whether it was stale
   */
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

/** Whether no topic was recreated between two metadata snapshots. */
export function isSameTopics(before: TopicViews, after: TopicViews): boolean {
  return [...before.values()].every(({ name, id }) => after.get(name)?.id === id)
}
