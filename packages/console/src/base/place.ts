/** The current route. It lives in the URL fragment, so that search terms never reach a server's log. */
import { useEffect, useState } from 'preact/hooks'

export interface Place {
  /** Path segments, such as `['topics', 'orders', 'partitions']`. */
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

export function currentPlace(): Place {
  const [path = '', query = ''] = location.hash.replace(/^#\/?/, '').split('?')
  return { path: path.split('/').filter(Boolean).map(decode), query: new URLSearchParams(query) }
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

export function go(address: string): void {
  location.hash = address
}

/** Changes the address without a new entry in the history. */
export function replacePlace(address: string): void {
  history.replaceState(null, '', address)
  dispatchEvent(new HashChangeEvent('hashchange'))
}

export function usePlace(): Place {
  const [place, setPlace] = useState(currentPlace)
  useEffect(() => {
    const follow = (): void => setPlace(currentPlace())
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  return place
}
