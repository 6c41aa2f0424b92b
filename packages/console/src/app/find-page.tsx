/** The page that searches topics and consumer groups by name. */
import type { VNode } from 'preact'
import { useEffect } from 'preact/hooks'
import { call } from '../base/call.ts'
import { link } from '../base/link.ts'
import { type Place, replacePlace } from '../base/place.ts'
import { usePoll } from '../base/use-poll.ts'
import { GroupList } from '../groups/groups-page.tsx'
import { Sheet, Title } from '../parts/sheet.tsx'
import { TopicList } from '../topics/topics-page.tsx'

export function FindPage({ place }: { readonly place: Place }): VNode {
  const filter = place.query.get('filter') ?? ''
  const { data } = usePoll(
    async signal => {
      const page = { filter, size: 2 }
      const { topics } = await call('ConsoleService', 'listTopicRows', { page }, signal)
      const { groups } = await call('ConsoleService', 'listGroupRows', { page }, signal)
      return [
        ...topics.map(({ name }) => ['topics', name]),
        ...groups.map(({ group }) => ['groups', group!.topic, group!.group]),
      ]
    },
    filter,
    0,
  )
  useEffect(() => {
    // If only one topic or consumer group matches, open its page directly.
    if (data?.length === 1) replacePlace(link(data[0]!))
  }, [data])
  return (
    <>
      <Title>“{filter}”</Title>
      <Sheet title="Topics">
        <TopicList place={place} />
      </Sheet>
      <Sheet title="Groups">
        <GroupList place={place} />
      </Sheet>
    </>
  )
}
