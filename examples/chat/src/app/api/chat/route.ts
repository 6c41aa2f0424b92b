import { after } from 'next/server'
import { serveAnswer } from '../../../answer.ts'

const route = (request: Request): Promise<Response> => serveAnswer(request, 'guest', after)

export { route as DELETE, route as GET, route as POST }
