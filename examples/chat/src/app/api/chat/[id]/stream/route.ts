import { chats } from '../../../../../chats.ts'
import { currentUser } from '../../../../user.ts'

type Context = RouteContext<'/api/chat/[id]/stream'>

export async function GET(request: Request, { params }: Context) {
  return chats.of(await currentUser()).resume(request, (await params).id)
}

export async function DELETE(_: Request, { params }: Context) {
  return chats.of(await currentUser()).stop((await params).id)
}
