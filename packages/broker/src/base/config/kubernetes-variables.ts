/**
 * Recognises the variables that Kubernetes sets in a container for each Service of its namespace. Those of a Service
 * named `millrace` or `millrace-client` look like settings. `makeLinkVariables` and `FromServices` define the names:
 * https://github.com/kubernetes/kubernetes/blob/master/pkg/kubelet/envvars/envvars.go
 */

type Variables = Readonly<Record<string, string | undefined>>

const HOST = '_SERVICE_HOST'
/** Suffixes that Kubernetes appends to a Service's name to form its environment variables. */
const SERVICE_SUFFIX =
  /^(?:_SERVICE_HOST|_SERVICE_PORT(?:_[A-Z0-9_]+)?|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:PROTO|PORT|ADDR))?)$/
/** Users also set `*_PORT` environment variables, so only a value such as `tcp://…` shows that Kubernetes set one. */
const FIRST_PORT = { suffix: '_PORT', value: /^(?:tcp|udp|sctp):\/\// }

/** Names of the variables that Kubernetes set for Services. */
export function serviceVariables(env: Variables): ReadonlySet<string> {
  const services = Object.keys(env)
    .filter(name => name.endsWith(HOST))
    .map(name => name.slice(0, -HOST.length))
    .filter(service => env[`${service}_SERVICE_PORT`] !== undefined)
  const isOf = (service: string, name: string): boolean => {
    if (!name.startsWith(service)) return false
    const rest = name.slice(service.length)
    return SERVICE_SUFFIX.test(rest) || (rest === FIRST_PORT.suffix && FIRST_PORT.value.test(env[name] ?? ''))
  }
  return new Set(Object.keys(env).filter(name => services.some(service => isOf(service, name))))
}
