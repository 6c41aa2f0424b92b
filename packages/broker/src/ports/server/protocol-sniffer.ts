/**
 * Distinguishes TLS, HTTP/2 with prior knowledge and HTTP/1.1 by the first bytes of a connection. TLS begins with a byte
 * that is no letter. HTTP/2 clients begin with a fixed preface, which differs from every HTTP/1.1 method within a few
 * letters.
 */
import type { Socket } from 'node:net'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

/** First byte of every TLS handshake. */
const HANDSHAKE = 0x16

export type Protocol = 'tls' | 'http1' | 'http2'

/**
 * Detects TLS, HTTP/1 or HTTP/2 from a connection's first bytes, and puts them back. The socket is paused when `done`
 * is called.
 *
 * @param done not called if the connection ends, fails or sends nothing for `timeoutMs`; the socket is destroyed then
 */
export function sniffProtocol(socket: Socket, timeoutMs: number, done: (protocol: Protocol) => void): void {
  let seen: Buffer = Buffer.alloc(0)
  const timer = setTimeout(() => socket.destroy(), timeoutMs)
  const stop = () => {
    clearTimeout(timer)
    socket.off('data', onData)
    socket.off('end', onEnd)
    socket.off('close', stop)
  }
  const onEnd = () => {
    stop()
    socket.destroy()
  }
  const onData = (chunk: Buffer) => {
    seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk])
    const compared = Math.min(seen.length, PREFACE.length)
    const http2 = seen.subarray(0, compared).equals(PREFACE.subarray(0, compared))
    // More bytes are needed while they match the preface: "P" may also be the beginning of POST.
    if (http2 && seen.length < PREFACE.length) return
    stop()
    socket.pause()
    socket.unshift(seen)
    if (seen[0] === HANDSHAKE) done('tls')
    else done(http2 ? 'http2' : 'http1')
  }
  socket.on('data', onData)
  socket.once('end', onEnd)
  socket.once('close', stop)
}
