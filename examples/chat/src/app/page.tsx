import { redirect } from 'next/navigation'
import { chats } from '../chats.ts'
import { Chat } from './chat.tsx'
import { currentUser } from './user.ts'

export default async function Page({ searchParams }: PageProps<'/'>) {
  const { chat: id } = await searchParams
  if (typeof id !== 'string') redirect(`/?chat=${crypto.randomUUID()}`)
  return <Chat id={id} messages={await chats.of(await currentUser()).messages(id)} />
}
