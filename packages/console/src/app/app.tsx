/** The console's root component: sign-in, header and routing. */
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { type Notice, signOut } from '../auth/redirects.ts'
import { type CallError, onConnectionEvent } from '../base/call.ts'
import { type Place, usePlace } from '../base/place.ts'
import { showsUtc, showUtc } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import { AccessPage } from '../cluster/access-page.tsx'
import { ActivityPage } from '../cluster/activity-page.tsx'
import { NodesPage } from '../cluster/nodes-page.tsx'
import { OverviewPage } from '../cluster/overview-page.tsx'
import { GroupPage } from '../groups/group-page.tsx'
import { GroupsPage } from '../groups/groups-page.tsx'
import { Problem } from '../parts/button.tsx'
import { CALLER_POLL_MS, type Caller, describeCaller, SessionContext } from '../parts/session.tsx'
import { Title } from '../parts/sheet.tsx'
import { TopicPage } from '../topics/topic-page.tsx'
import { TopicsPage } from '../topics/topics-page.tsx'
import { FindPage } from './find-page.tsx'
import { Header, Mark } from './header.tsx'
import { Keys } from './keys.tsx'
import { SignIn } from './sign-in.tsx'

export function App({ firstNotice }: { readonly firstNotice: Notice }): VNode {
  const place = usePlace()
  const polled = usePoll(signal => describeCaller('', '', signal), 'caller', CALLER_POLL_MS)
  const [utc, setUtc] = useState(showsUtc)
  const [notice, setNotice] = useState(firstNotice)
  const [isLeaving, setLeaving] = useState(false)
  const { data: caller, error, atMs, reload } = polled
  useEffect(() => {
    // The sign-in notice is obsolete once the node has authenticated the caller.
    if (atMs > 0) setNotice(undefined)
  }, [atMs])
  useEffect(() => {
    // Refetch the signed-in identity only once, although every request of the open page is rejected.
    let isAsked = false
    return onConnectionEvent('signedout', () => {
      if (!isAsked && caller !== undefined) reload()
      isAsked = true
    })
  }, [caller, reload])
  // Hide the sign-in form: the sign-out redirect to the provider would interrupt a new sign-in.
  if (isLeaving)
    return (
      <main class="sign-in">
        <p role="status">Signing out…</p>
      </main>
    )
  if (error !== undefined && needsSignIn(error, caller))
    return <SignIn error={error} notice={notice} onNotice={setNotice} onSignedIn={reload} />
  if (caller === undefined) return error === undefined ? <main /> : <NoAnswer error={error} onRetry={reload} />
  const toggleUtc = (): void => {
    showUtc(!utc)
    setUtc(!utc)
  }
  const leave = (): void => {
    setLeaving(true)
    void signOut()
      .then(setNotice)
      .finally(() => setLeaving(false))
    reload()
  }
  return (
    <SessionContext.Provider value={caller}>
      <Header place={place} caller={caller} utc={utc} onUtc={toggleUtc} onSignOut={leave} />
      <OtherNodes caller={caller} />
      <main id="main" tabIndex={-1}>
        <Page key={place.path.slice(0, 3).join('/')} place={place} />
      </main>
      <Keys />
    </SessionContext.Provider>
  )
}

function needsSignIn({ code }: CallError, caller: Caller | undefined): boolean {
  // A signed-in user waits for the provider to recover. Anyone else is offered sign-in by token.
  if (code === 'PROVIDER_UNREACHABLE') return caller === undefined
  // PERMISSION_DENIED means a signed token, which is only valid for streams, or an account without permissions.
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED'
}

/** The error page shown until the node has identified the caller. */
function NoAnswer({ error, onRetry }: { readonly error: CallError; readonly onRetry: () => void }): VNode {
  return (
    <main class="sign-in">
      <div class="sheet">
        <h1>
          <Mark />
          Millrace
        </h1>
        <Problem error={error} onRetry={onRetry} />
        {error.isRetryable && <p class="soft">This page keeps asking, and opens as soon as the node answers.</p>}
      </div>
    </main>
  )
}

function Page({ place }: { readonly place: Place }): VNode {
  const [name = '', topic, group] = place.path
  useEffect(() => {
    document.title = [...place.path.toReversed(), 'Millrace'].join(' · ')
  })
  switch (name) {
    case '':
      return <OverviewPage />
    case 'topics':
      return topic === undefined ? <TopicsPage place={place} /> : <TopicPage place={place} />
    case 'groups':
      if (topic !== undefined && group !== undefined) return <GroupPage topic={topic} group={group} />
      return <GroupsPage place={place} />
    case 'nodes':
      return <NodesPage />
    case 'activity':
      return <ActivityPage place={place} />
    case 'access':
      return <AccessPage />
    case 'find':
      return <FindPage place={place} />
    default:
      return <Title state="There is no such page.">{name}</Title>
  }
}

/** A banner with links to the other nodes, shown while this node is unreachable. */
function OtherNodes({ caller: { node, clientUrls } }: { readonly caller: Caller }): VNode | null {
  const [isLost, setLost] = useState(false)
  useEffect(() => {
    const ends = [
      onConnectionEvent('reached', () => setLost(false)),
      onConnectionEvent('unreached', () => setLost(true)),
    ]
    return () => {
      for (const end of ends) end()
    }
  }, [])
  const others = clientUrls.filter(url => URL.parse(url)?.host !== location.host)
  if (!isLost) return null
  return (
    <p class="banner" role="alert">
      Node {node} does not answer. {others.length > 0 && 'Go on at '}
      {others.map(url => (
        <a key={url} href={`${url}/${location.hash}`}>
          {url}
        </a>
      ))}
    </p>
  )
}
