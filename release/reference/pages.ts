/** The pages of the SDK reference, and which declaration goes on which. */

export interface Page {
  /** The file's name, without `.md`. */
  readonly name: string
  readonly title: string
  /** The entry point to import from. */
  readonly entry: string
  /** The page of the manual that explains the subject, relative to docs/. */
  readonly guide: string
  /** Matches source files below packages/. Places the exports of `millrace`, and types that have no entry point. */
  readonly sources?: RegExp
  /** The declarations that come first. All others follow in alphabetical order. */
  readonly first: readonly string[]
}

export const PAGES: readonly Page[] = [
  {
    name: 'client',
    title: 'The client',
    entry: 'millrace',
    guide: 'tutorial.md',
    sources: /client\/src\/(index|client|transport|base\/tracing)|client-status|tls-sources|errors|limits/,
    first: ['connect', 'Client', 'ConnectOptions', 'MillraceError'],
  },
  {
    name: 'topic',
    title: 'Topics and appending',
    entry: 'millrace',
    guide: 'concepts/append.md',
    sources: /client\/src\/(topic|producer)|codec|record\/src\/encoding/,
    first: ['Topic', 'TopicOptions', 'AppendInput', 'json'],
  },
  {
    name: 'reading',
    title: 'Reading, tables and erasing',
    entry: 'millrace',
    guide: 'concepts/reading.md',
    sources: /\/(reader|observe|keys)\/|erasure/,
    first: ['ReceivedRecord', 'TopicRead', 'Observation', 'Table'],
  },
  {
    name: 'workers',
    title: 'Workers',
    entry: 'millrace',
    guide: 'concepts/consumers.md',
    sources: /groups\/(consumer|member|group-options)|letter-failure/,
    first: ['Consumption', 'ConsumeOptions', 'RunOptions', 'GroupDelivery', 'GroupWorker'],
  },
  {
    name: 'flows',
    title: 'Scheduled records, results and flows',
    entry: 'millrace',
    guide: 'concepts/flows.md',
    sources: /\/(schedules|results)\/|flow/,
    first: ['ScheduleInput', 'TopicSchedules', 'AckOptions', 'FlowInput', 'Flows'],
  },
  {
    name: 'streams',
    title: 'Streams',
    entry: 'millrace',
    guide: 'concepts/streams.md',
    sources: /stream/,
    first: ['Stream', 'CreateStreamOptions', 'signStreamToken'],
  },
  {
    name: 'admin',
    title: 'Managing topics and consumer groups',
    entry: 'millrace',
    guide: 'operate/topics.md',
    sources: /admin|cluster-directory|open-record|topic-settings/,
    first: ['TopicAdmin', 'TopicConfig', 'GroupAdmin'],
  },
  {
    name: 'testing',
    title: 'A broker in tests',
    entry: 'millrace/testing',
    guide: 'testing.md',
    first: ['startBroker', 'StartBrokerOptions', 'Broker'],
  },
  { name: 'web', title: 'Browsers', entry: 'millrace/web', guide: 'concepts/browser.md', first: [] },
  {
    name: 'ai',
    title: 'Resumable chats',
    entry: 'millrace/ai',
    guide: 'concepts/chat.md',
    first: ['createChats', 'Chats', 'OwnerChats'],
  },
  { name: 'opentelemetry', title: 'Traces', entry: 'millrace/opentelemetry', guide: 'concepts/traces.md', first: [] },
  {
    name: 'v8',
    title: 'Tuning V8',
    entry: 'millrace/v8',
    guide: 'reference/settings.md#programs-that-use-the-sdk',
    first: [],
  },
  {
    name: 'broker',
    title: 'Nodes, backups and recovery',
    entry: 'millrace/broker',
    guide: 'operate/backup.md',
    sources: /^broker\//,
    first: ['loadConfig', 'serveNode', 'createBackup', 'restoreBackup'],
  },
  {
    name: 'raft',
    title: 'The Raft library',
    entry: 'millrace/raft',
    guide: 'reference/raft-library.md',
    sources: /^log-store\//,
    first: ['createRaft', 'RaftOptions', 'Raft', 'Fsm'],
  },
]

/**
 * @param entry undefined for a type that no entry point exports
 * @throws Error if no page fits
 */
export function pageOf(entry: string | undefined, source: string): Page {
  const pages = PAGES.filter(page => entry === undefined || page.entry === entry)
  const page = pages.length === 1 ? pages[0] : pages.find(({ sources }) => sources?.test(source))
  if (page === undefined) throw new Error(`release/reference/pages.ts has no page for ${source}`)
  return page
}
