import { after } from 'next/server'
import { answer, chats } from '../../../chats.ts'
import { currentUser } from '../../user.ts'

export async function POST(request: Request) {
  return chats.of(await currentUser()).send(request, answer, { waitUntil: after })
}
