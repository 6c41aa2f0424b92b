/** GET /: lists the routes, with commands to copy. */
import { schemeOf } from '../../../base/support/connection.ts'
import { hostOf } from '../../../base/support/node-http.ts'
import type { RouteCall } from '../route-call.ts'

export function frontPage({ context, request, response }: RouteCall): void {
  const { nodeId, settings, version } = context
  const hint = settings.console.enabled ? ' Browsers get a console here.' : ''
  const base = `${schemeOf(request)}://${hostOf(request) ?? 'localhost'}`
  const text = `Millrace ${version}, node ${nodeId}. A replicated event log.${hint}

  curl --data-binary 'hello' ${base}/v1/topics/demo/records
  curl -N '${base}/v1/topics/demo/records?from=earliest&live=true'

  POST   /v1/topics/{topic}/records    append; ?partition= ?key= ?expect=<offset>|none
  GET    /v1/topics/{topic}/records    read; ?from=earliest|latest|<offset>|<time> ?last=10 ?partition= ?key= ?live=true ?max=
  GET    /v1/topics/{topic}/latest     the newest record of ?key=
  DELETE /v1/topics/{topic}/records    remove the oldest of a partition; ?partition= &before=OFFSET
  POST   /v1/records                   append to several topics, all or none: {"records":[{"topic":"demo","value":1}]}
  GET    /v1/topics/{topic}/flows      last records that wait for jobs; /{id} describes one
  GET    /v1/topics                    list topics
  POST   /v1/topics                    create one: {"name":"orders","partitions":3}
  GET    /v1/topics/{topic}            describe one
  DELETE /v1/topics/{topic}            delete one
  POST   /v1/topics/{topic}/groups/{group}/take    take records to work on; ?max= &waitMs= &leaseMs=
  POST   /v1/topics/{topic}/groups/{group}/settle  {"ack":[receipt],"nack":[receipt]}
  GET    /v1/topics/{topic}/groups     list consumer groups
  PUT    /v1/streams/{topic}/{stream}  create a stream (Durable Streams); POST appends, HEAD describes, DELETE deletes
  GET    /v1/streams/{topic}/{stream}  read one; ?offset=-1|now|<offset> ?live=sse|long-poll
  GET    /v1/cluster                   nodes, and the replicas on this one
  GET    /v1/sign-in                   the OpenID provider at which people sign in
  GET    /livez, /readyz               health

Connect, gRPC and gRPC-Web: /millrace.v1alpha1.LogService and its neighbours on this port.
`
  response.writeHead(200, {
    'content-type': 'text/plain; charset=utf-8',
    'content-length': String(Buffer.byteLength(text)),
    'x-content-type-options': 'nosniff',
  })
  response.end(text)
}
